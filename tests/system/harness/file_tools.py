# SPDX-License-Identifier: Apache-2.0
"""Random sequences of real tools that save files, each followed by an undo.

A sequence runs in a directory of its own, where the undone file is `f`. `$W/new` has its new
content. Some tools also change `a` and `b`.
"""
import dataclasses
import hashlib
import random
import shlex
import sys

from harness import undo_oracle

PYTHON = f"{sys.executable} -ESB"
GIT = "git --git-dir=$W/git -c user.name=a -c user.email=a@example.org"


@dataclasses.dataclass(frozen=True)
class Tool:
    """`setup` changes only `$W`. If `is_several`, it makes several edits even on cfsgate's
    mount. If `may_ask`, it passes through a state that nothing tells from a finished one."""
    command: str
    setup: str = ":"
    is_several: bool = False
    may_ask: bool = False
    writes_each_line: bool = False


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
    Tool("""awk '{ print >"f"; fflush("f") }' $W/new""", writes_each_line=True),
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
    Tool('while read -r line; do echo "$line"; done <$W/new >f', writes_each_line=True),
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
ALL_NEW = "mkdir $W/all; tee $W/all/a $W/all/b <$W/new >$W/all/f"
# No other tool can follow these.
LAST_TOOLS = [Tool("rm f"), Tool("mv f g"), Tool("truncate -s 3 f"), Tool("gzip f"),
              Tool("rm a f b"),
              Tool("sed -i 1s/^/m/ a f b"),
              Tool("perl -pi -e s/^/m/ f a b"),
              Tool("cp $W/all/* .", ALL_NEW),
              Tool("rsync -I $W/all/* .", ALL_NEW),
              Tool("tar -xf $W/tar", f"{ALL_NEW}; tar -C $W/all -cf $W/tar a b f"),
              Tool("for x in a f b; do cat $W/new >$x; done", is_several=True),
              Tool("find a b f -exec sed -i 1s/^/m/ {} ';'", is_several=True),
              Tool("vim -N -u NONE -i NONE -es -c 'set hidden backupskip=' -c 'argdo 1s/^/v/' "
                   "-c wa -c qa a f b </dev/null", is_several=True)]
SLOW_TOOLS = [Tool("(sleep 3; cat $W/new) >f"),
              Tool("(head -1 $W/new; sleep 3; cat $W/new) | tee f >/dev/null")]
PARENTS = {"interactive": ("bash --norc -i <<'END' 2>/dev/null\nunset HISTFILE\n{}\nEND", "{}"),
           "script": ("cat >$W/script <<'END'\n{}\nEND\nbash $W/script 2>/dev/null", "{}"),
           "sudo": ("{}", "sudo W=$W sh -c {quoted} 2>/dev/null")}
# Editors' backups are no part of history.
PRINT_STATE = (f"find . -type d -printf '{hashlib.md5().hexdigest()} %p/\\n'; "
               "find . -type f ! -name '*~' -exec md5sum {} +; echo end")


def states_in(output, name):
    """In the form of state_of(), for the directory `name`."""
    return [{name + line.split()[1][1:]: line.split()[0] for line in part.splitlines() if line}
            for part in output.split("end\n")[:-1]]


def state_of(tree):
    return {path: hashlib.md5(content).hexdigest()
            for path, content in undo_oracle.read_tree(tree).items()}


def script_of(seed, directory, tools, choose, is_marked):
    whole, each = PARENTS[choose.choice(sorted(PARENTS))]
    lines = ["for x in a b f; do echo first >$x.tmp.1; mv $x.tmp.1 $x; done"]
    for number, tool in enumerate(tools):
        count = choose.choices((2, 30, 300, 1500), (8, 8, 3, 1))[0]
        if tool.writes_each_line and not is_marked:
            # A longer burst can overwrite pmxcfs's WAL before the shadow has read it: a gap.
            count = min(count, 30)
        lines += [f"seq -f '{number} {seed} line %g' {count} >$W/new", tool.setup,
                  each.format(tool.command, quoted=shlex.quote(tool.command))]
    lines[-1:] = [PRINT_STATE, lines[-1], PRINT_STATE]
    return (f"export W=$(mktemp -d); trap 'rm -r $W' EXIT; mkdir {directory}; cd {directory}\n"
            + whole.format("\n".join(lines)))


def run_sequences(seeds, tree, sh, undo, mount=None, is_marked=True, pauses=False):
    """`sh` returns the output of a script, and `undo` the finished command for its arguments.
    `mount` is the script's path to `tree`, if that differs. Returns the outcome of each undo, and a
    description of each unexpected one."""
    outcomes, wrong = [], []
    for seed in seeds:
        choose = random.Random(seed)
        last = TOOLS + LAST_TOOLS
        tools = [*choose.choices(TOOLS, k=choose.randrange(3)), last[seed % len(last)]]
        if pauses and choose.random() < 0.02:
            slow = choose.choice(SLOW_TOOLS)
            tools[-1] = slow if choose.random() < 0.5 else dataclasses.replace(
                tools[-1], setup=f"{tools[-1].setup}; sleep 3")
        name, tool = f"d{seed}", tools[-1]
        path = f"{name}/f"
        rest = state_of(tree)
        output = sh(script_of(seed, f"{mount or tree}/{name}", tools, choose, is_marked))
        earlier, later = (rest | state for state in states_in(output, name))
        assert earlier.get(path) != later.get(path), f"{tool} has changed nothing"

        outcome, said = undo_oracle.judge(undo, path, lambda: state_of(tree), earlier, later)
        if outcome == undo_oracle.REFUSED:
            # fileinput deletes its f.bak, which is then missing between two contents.
            reuses_backup = ".bak" in tool.command and any(
                "fileinput" in other.command for other in tools[:-1])
            is_expected = "choose one" in said and (tool.may_ask or reuses_backup or not is_marked)
        elif outcome == undo_oracle.EXACT:
            again, said = undo_oracle.judge(undo, path, lambda: state_of(tree), later, earlier)
            is_expected = again == outcome or (again == undo_oracle.PARTIAL and not is_marked)
        else:
            is_expected = outcome == undo_oracle.PARTIAL and (tool.is_several or not is_marked)
        outcomes.append(outcome)
        print(f"{outcome}: seed {seed}: {tool.command!r}")
        if not is_expected:
            wrong.append(f"seed {seed}: {[one.command for one in tools]}: {outcome}: {said}")
    return outcomes, wrong
