// SPDX-License-Identifier: Apache-2.0
// Preloaded into the daemon, it sets the wall clock back by the seconds in the file named by
// CLOCK_BEHIND_FILE. When a test deletes the file, that much time has passed.
#define _GNU_SOURCE  // NOLINT(bugprone-reserved-identifier): glibc defines this switch
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long seconds_behind(void) {
    char text[32] = {0};
    const char* path = secure_getenv("CLOCK_BEHIND_FILE");
    if (path == NULL) return 0;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) return 0;
    const ssize_t size = read(fd, text, sizeof text - 1);
    close(fd);
    return size > 0 ? strtol(text, NULL, 10) : 0;
}

int clock_gettime(clockid_t clock, struct timespec* now) {
    if (syscall(SYS_clock_gettime, clock, now) != 0) return -1;
    const int error = errno;
    if (clock == CLOCK_REALTIME) now->tv_sec -= seconds_behind();
    errno = error;
    return 0;
}

time_t time(time_t* result) {
    struct timespec now = {0};
    clock_gettime(CLOCK_REALTIME, &now);
    if (result != NULL) *result = now.tv_sec;
    return now.tv_sec;
}
