// SPDX-License-Identifier: Apache-2.0
// Preloaded into a new program of the daemon, it ends its start at one step: in the function that STEP names, or with
// "FUNCTION:PATH" at a file whose path has that in it. STEP_HOW: "fail" with EIO, "crash", "hang", or go on "late", after 7 s.
// Only in the program STEP_PROGRAM, if that is set: the one that it is replaced by is to succeed.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

static int is_meant(void) {
    const char* const program = getenv("STEP_PROGRAM");
    char own[4096] = {0};
    return program == NULL || (readlink("/proc/self/exe", own, sizeof own - 1) > 0 &&
                               strcmp(own, program) == 0);
}

static int is_step(const char* function, const char* path) {
    const char* const step = getenv("STEP");
    const size_t length = strlen(function);
    if (step == NULL || strncmp(step, function, length) != 0) return 0;
    return step[length] == '\0' || (step[length] == ':' && strstr(path, step + length + 1) != NULL);
}

/// Whether the function has to fail.
static int stumble(const char* function, const char* path) {
    if (!is_step(function, path) || !is_meant()) return 0;
    const char* const how = getenv("STEP_HOW");
    if (strcmp(how, "crash") == 0) abort();
    while (strcmp(how, "hang") == 0) pause();
    if (strcmp(how, "late") == 0) {
        sleep(7);
        return 0;
    }
    errno = EIO;
    return 1;
}

#define STEP(type, failure, name, path, parameters, arguments)                    \
    type name parameters {                                                        \
        type(*real) parameters = NULL;                                            \
        *(void**)&real = dlsym(RTLD_NEXT, #name);                                 \
        return stumble(#name, path) ? failure : real arguments;                   \
    }

STEP(FILE*, NULL, fopen, path, (const char* path, const char* mode), (path, mode))
// The libstdc++ of Debian 12 uses this name.
FILE* fopen64(const char* path, const char* mode) { return fopen(path, mode); }
STEP(int, -1, signalfd, "", (int fd, const sigset_t* signals, int flags), (fd, signals, flags))
STEP(int, EIO, getgrnam_r, "",
     (const char* name, struct group* entry, char* buffer, size_t size, struct group** found),
     (name, entry, buffer, size, found))
STEP(int, -1, chown, path, (const char* path, uid_t user, gid_t group), (path, user, group))
STEP(int, -1, flock, "", (int fd, int operation), (fd, operation))
STEP(int, EIO, mdb_env_open, path,
     (void* environment, const char* path, unsigned flags, mode_t mode),
     (environment, path, flags, mode))
STEP(int, -1, fuse_opt_add_arg, "", (void* arguments, const char* argument), (arguments, argument))
STEP(int, -1, listen, "", (int fd, int backlog), (fd, backlog))
STEP(int, -1, rename, to, (const char* from, const char* to), (from, to))
