# SPDX-License-Identifier: Apache-2.0
"""Random sequences of real tools that save one file, each followed by an undo.

A sequence runs in a directory of its own, where the file is `f`. `$W/new` has its new content.
"""
import collections
import dataclasses
import hashlib
import pathlib
import random
import shlex
import sys

PYTHON = f"{sys.executable} -ESB"
GIT = "git --git-dir=$W/git -c user.name=a -c user.email=a@example.org"


@dataclasses.dataclass(frozen=True)
class Tool:
    """`setup` changes only `$W`. If `is_several`, it is more than one command, so only `f` is
    compared. If `may_ask`, it passes through a state that nothing tells from a finished one."""
    command: str
    setup: str = ":"
    is_several: bool = False
    may_ask: bool = False


TOOLS = [
    Tool("cp $W/new f"),
    Tool("cp --remove-destination $W/new f"),
    Tool("cp --backup=simple $W/new f"),
    Tool("cp --backup=simple --suffix=.old $W/new f"),
    Tool("install -m 640 $W/new f"),
    Tool("mv $W/new f"),
    Tool("cat $W/new >f"),
    Tool("tee f <$W/new >/dev/null"),
    Tool("dd if=$W/new of=f bs=100"),
    Tool("dd if=$W/new of=f conv=notrunc"),
    Tool("sort -o f $W/new"),
    Tool("shuf -o f $W/new"),
    Tool('sed -i "1r $W/new" f'),
    Tool("sed -i.bak 1s/^/s/ f"),
    Tool('sed -n "w f" $W/new'),
    Tool("perl -pi -e s/^/p/ f"),
    Tool("perl -pi.bak -e s/^/p/ f"),
    Tool("""awk '{ print >"f"; fflush("f") }' $W/new"""),
    Tool(f"""{PYTHON} -c 'open("f", "w").write(open(0).read())' <$W/new"""),
    Tool(f"""{PYTHON} -c 'import os; t = open("t", "w"); t.write(open(0).read()); t.close()
os.replace("t", "f")' <$W/new"""),
    Tool(f"""{PYTHON} -c 'import fileinput
for line in fileinput.input("f", inplace=True): print("y" + line, end="")'"""),
    Tool(f"""{PYTHON} -c 'import os, threading; os.unlink("f")
threading.Thread(target=lambda: open("f", "w").write(open(0).read())).start()' <$W/new"""),
    Tool("vim -u NONE -i NONE -es -c 1s/^/v/ -c wq f </dev/null"),
    Tool("vim -N -u NONE -i NONE -es -c 'set backupcopy=no backupskip=' -c 1s/^/v/ -c wq f "
         "</dev/null"),
    Tool(r"printf '1s/^/e/\nw\nq\n' | ed -s f"),
    Tool("rsync -I $W/new f"),
    Tool("rsync -I --inplace $W/new f"),
    Tool("tar -xf $W/tar", "tar -C $W -cf $W/tar --transform s/new/f/ new"),
    Tool("unzip -qo $W/zip", f"""{PYTHON} -c 'import sys, zipfile
with zipfile.ZipFile(sys.argv[1], "w") as z: z.writestr("f", open(0).read())' $W/zip <$W/new"""),
    Tool(f"{GIT} --work-tree=. checkout -q -- f",
         f"git init -q --bare --template= $W/git; cp $W/new $W/f; "
         f"(cd $W; {GIT} --work-tree=. add f)"),
    Tool("patch -s f $W/patch", "diff -u f $W/new >$W/patch"),
    Tool("openssl base64 -in $W/new -out f"),
    Tool('while read -r line; do echo "$line"; done <$W/new >f'),
    Tool("{ echo head; cat $W/new; echo tail; } >f"),
    Tool("cp $W/new f.new; mv f.new f", is_several=True),
    Tool("cp $W/new f.tmp.$$; mv f.tmp.$$ f"),
    Tool("cat $W/new >>f", may_ask=True),
    Tool("tee -a f <$W/new >/dev/null", may_ask=True),
    Tool("rm f; cp $W/new f", is_several=True, may_ask=True),
    Tool("mv f f.off; cat $W/new >f; rm f.off", is_several=True, may_ask=True),
    Tool("truncate -s 0 f; cat $W/new >>f", is_several=True, may_ask=True),
    Tool("head -1 $W/new >f; echo a >>f; echo b >>f", is_several=True, may_ask=True),
]
# No other tool can follow these.
LAST_TOOLS = [Tool("rm f"), Tool("mv f g"), Tool("truncate -s 3 f"), Tool("gzip f")]
SLOW_TOOLS = [Tool("(sleep 3; cat $W/new) >f"),
              Tool("(head -1 $W/new; sleep 3; cat $W/new) | tee f >/dev/null")]
PARENTS = {"interactive": ("bash --norc -i <<'END' 2>/dev/null\nunset HISTFILE\n{}\nEND", "{}"),
           "script": ("cat >$W/script <<'END'\n{}\nEND\nbash $W/script 2>/dev/null", "{}"),
           "sudo": ("{}", "sudo W=$W sh -c {quoted} 2>/dev/null")}
# Editors' backups are no part of history.
PRINT_STATE = "find . -type f ! -name '*~' -exec md5sum {} +; echo end"


def states_in(output):
    return [{line.split()[1]: line.split()[0] for line in part.splitlines() if line}
            for part in output.split("end\n")[:-1]]


def state_of(directory):
    """As PRINT_STATE shows it."""
    return {f"./{path.relative_to(directory)}": hashlib.md5(path.read_bytes()).hexdigest()
            for path in directory.rglob("*[!~]") if path.is_file()}


def script_of(seed, directory, tools, choose):
    whole, each = PARENTS[choose.choice(sorted(PARENTS))]
    lines = ["echo first >f.tmp.1; mv f.tmp.1 f"]
    for number, tool in enumerate(tools):
        count = choose.choices((2, 30, 300, 1500), (8, 8, 3, 1))[0]
        lines += [f"seq -f '{number} {seed} line %g' {count} >$W/new", tool.setup,
                  each.format(tool.command, quoted=shlex.quote(tool.command))]
    lines[-1:] = [PRINT_STATE, lines[-1], PRINT_STATE]
    return (f"export W=$(mktemp -d); trap 'rm -r $W' EXIT; mkdir {directory}; cd {directory}\n"
            + whole.format("\n".join(lines)))


def run_sequences(seeds, tree, sh, undo, mount=None, is_marked=True, pauses=False):
    """`sh` returns the output of a script, and `undo` the finished command for a path. `mount` is
    the script's path to `tree`, if that differs. Returns how many undos were right and refused, and
    a description of each wrong one."""
    counts, wrong = collections.Counter(), []
    for seed in seeds:
        choose = random.Random(seed)
        last = TOOLS + LAST_TOOLS
        tools = [*choose.choices(TOOLS, k=choose.randrange(3)), last[seed % len(last)]]
        if pauses and choose.random() < 0.02:
            slow = choose.choice(SLOW_TOOLS)
            tools[-1] = slow if choose.random() < 0.5 else dataclasses.replace(
                tools[-1], setup=f"{tools[-1].setup}; sleep 3")
        directory = f"{mount or tree}/d{seed}"
        earlier, later = states_in(sh(script_of(seed, directory, tools, choose)))
        assert earlier.get("./f") != later.get("./f"), f"{tools[-1]} has changed nothing"

        def compared(state, is_whole=is_marked and not tools[-1].is_several):
            return state if is_whole else state.get("./f")

        def undone(name=f"d{seed}"):
            return undo(f"{name}/f"), state_of(pathlib.Path(tree, name))
        done, state = undone()
        if done.returncode != 0:
            outcome = "refused"
            # fileinput deletes its f.bak, which is then missing between two contents.
            reuses_backup = ".bak" in tools[-1].command and any(
                "fileinput" in tool.command for tool in tools[:-1])
            is_right = (state == later and "choose one" in done.stdout + (done.stderr or "")
                        and (tools[-1].may_ask or reuses_backup or not is_marked))
        else:
            outcome = "right"
            is_right = compared(state) == compared(earlier)
            if is_right:
                done, state = undone()
                is_right = done.returncode == 0 and compared(state) == compared(later)
        counts[outcome if is_right else "wrong"] += 1
        if not is_right:
            wrong.append(f"seed {seed}: {[tool.command for tool in tools]}: {earlier} > {later} > "
                         f"{state}: {done.stdout}{done.stderr or ''}")
    return counts, wrong
