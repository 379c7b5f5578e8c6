// What the delaying programs share. Delay.cs compiles them, and sets their delay while they run.
#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_SECOND 1000000000LL
#define NEVER INT64_MAX

static long checked(long result, const char *step)
{
    if (result == -1) {
        perror(step);
        exit(1);
    }
    return result;
}

// The file holds the delay in nanoseconds.
static const volatile int64_t *map_delay(const char *path)
{
    int file = checked(open(path, O_RDONLY | O_CLOEXEC), path);
    return (int64_t *)checked((long)mmap(NULL, sizeof(int64_t), PROT_READ, MAP_SHARED, file, 0), "mmap");
}

// Without this, timers are 50 microseconds late, and more on a busy machine. Only root gets the priority.
static void wake_on_time(void)
{
    prctl(PR_SET_TIMERSLACK, 1);
    setpriority(PRIO_PROCESS, 0, -10);
}

static int64_t clock_ns(void)
{
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * NS_PER_SECOND + time.tv_nsec;
}

static void poll_until(struct pollfd *files, int count, int64_t deadline)
{
    int64_t left = deadline - clock_ns();
    struct timespec timeout = {0};
    if (left > 0)
        timeout = (struct timespec){left / NS_PER_SECOND, left % NS_PER_SECOND};
    ppoll(files, count, deadline == NEVER ? NULL : &timeout, NULL);
}
