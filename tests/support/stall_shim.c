// SPDX-License-Identifier: Apache-2.0
// Preloaded into the daemon, it plays a disk that stalls: while the file named by STALL_FILE
// exists, a flush does not return, and while there is one with ".writes" behind its name, no write either.
// With FLUSH_DELAY_MS, every flush takes that much longer. With STALL_AFTER, each flush adds a byte
// to that file, and that many still return. STALL_EXEMPT names a thread whose flushes always do.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

typedef int (*flush_function)(int);

static void wait_while_stalled(const char* what) {
    const char* file = getenv("STALL_FILE");
    const struct timespec pause = {0, 5000000};
    char name[4096];
    if (file == NULL) return;
    snprintf(name, sizeof name, "%s%s", file, what);
    while (access(name, F_OK) == 0) nanosleep(&pause, NULL);
}

static int is_allowed(void) {
    const char* exempt = getenv("STALL_EXEMPT");
    char thread[16] = {0};
    if (exempt != NULL && prctl(PR_GET_NAME, thread) == 0 && strcmp(thread, exempt) == 0) return 1;
    const char* allowed = getenv("STALL_AFTER");
    const int fd = allowed == NULL ? -1 : open(getenv("STALL_FILE"), O_WRONLY | O_APPEND | O_CLOEXEC);
    if (fd < 0) return 0;
    const int result = write(fd, ".", 1) == 1 && lseek(fd, 0, SEEK_CUR) <= atoi(allowed);
    close(fd);
    return result;
}

static int stalled_flush(const char* name, int fd) {
    const char* delay = getenv("FLUSH_DELAY_MS");
    if (delay != NULL) usleep(1000 * (useconds_t)atoi(delay));
    if (!is_allowed()) wait_while_stalled("");
    flush_function real = NULL;
    *(void**)&real = dlsym(RTLD_NEXT, name);
    return real(fd);
}

int fsync(int fd) { return stalled_flush("fsync", fd); }

int fdatasync(int fd) { return stalled_flush("fdatasync", fd); }

typedef ssize_t (*write_function)(int, const void*, size_t, off_t);

ssize_t pwrite64(int fd, const void* bytes, size_t size, off_t offset) {
    wait_while_stalled(".writes");
    write_function real = NULL;
    *(void**)&real = dlsym(RTLD_NEXT, "pwrite64");
    return real(fd, bytes, size, offset);
}

ssize_t pwrite(int fd, const void* bytes, size_t size, off_t offset) {
    return pwrite64(fd, bytes, size, offset);
}
