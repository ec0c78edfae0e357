/*
 * Preloaded into a server, on Linux with glibc. Whenever the main thread would sleep, it reports its counts to lockstep.ts and waits for
 * an order. Its clocks move only by these orders. The two talk by system calls that Node does not use, so that strace can leave them out.
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>
#include <valgrind/callgrind.h>

#define NANOS_A_SECOND 1000000000
#define NANOS_A_MILLI 1000000
/* Declares `next` as the function that `name` hides. */
#define NEXT(name) static typeof(name) *next; if (!next) next = dlsym(RTLD_NEXT, #name)
#define COUNT(field, bytes) __atomic_fetch_add(&report.field, bytes, __ATOMIC_RELAXED)

enum { STEP, START_COUNTING, STOP_COUNTING };
static struct { int64_t nanos, kind; } order;
static struct { int64_t wakes, allocated, copied; } report;
static int orders, reports;
[[gnu::tls_model("initial-exec")]] static thread_local bool is_stepped;
static int64_t monotonic_from, wall_from, elapsed;

extern void *__libc_malloc(size_t), *__libc_calloc(size_t, size_t), *__libc_realloc(void *, size_t);
void *malloc(size_t bytes) { COUNT(allocated, bytes); return __libc_malloc(bytes); }
void *calloc(size_t count, size_t bytes) { COUNT(allocated, count * bytes); return __libc_calloc(count, bytes); }
void *realloc(void *old, size_t bytes) { COUNT(allocated, bytes); return __libc_realloc(old, bytes); }
void *memmove(void *to, const void *from, size_t bytes) { NEXT(memmove); COUNT(copied, bytes); return next(to, from, bytes); }
void *memcpy(void *to, const void *from, size_t bytes) { return memmove(to, from, bytes); }

int clock_gettime(clockid_t clock, struct timespec *time) {
  NEXT(clock_gettime);
  if (!is_stepped) return next(clock, time);
  int64_t now = (clock == CLOCK_REALTIME ? wall_from : monotonic_from) + elapsed;
  *time = (struct timespec){now / NANOS_A_SECOND, now % NANOS_A_SECOND};
  return 0;
}

static int64_t nanos_of(clockid_t clock) {
  struct timespec time;
  clock_gettime(clock, &time);
  return time.tv_sec * NANOS_A_SECOND + time.tv_nsec;
}

int gettimeofday(struct timeval *time, void *zone) {
  int64_t now = nanos_of(CLOCK_REALTIME);
  *time = (struct timeval){now / NANOS_A_SECOND, now % NANOS_A_SECOND / 1000};
  return 0;
}

static int open_pipe(const char *name, int mode) {
  char path[4096];
  snprintf(path, sizeof path, "%s/%d.%s", getenv("COUNTS_FOLDER"), getpid(), name);
  mkfifo(path, 0600);
  return open(path, mode | O_CLOEXEC);
}

static void begin(void) {
  reports = open_pipe("reports", O_RDWR);
  orders = open_pipe("orders", O_RDONLY);
  monotonic_from = (nanos_of(CLOCK_MONOTONIC) / NANOS_A_SECOND + 1) * NANOS_A_SECOND;
  wall_from = nanos_of(CLOCK_REALTIME);
  is_stepped = true;
}

static void await_step(void) {
  do {
    pwritev2(reports, &(struct iovec){&report, sizeof report}, 1, -1, 0);
    if (preadv2(orders, &(struct iovec){&order, sizeof order}, 1, -1, 0) != sizeof order) _exit(1);
    if (order.kind == START_COUNTING) { CALLGRIND_START_INSTRUMENTATION; }
    if (order.kind == STOP_COUNTING) { CALLGRIND_DUMP_STATS; CALLGRIND_STOP_INSTRUMENTATION; }
  } while (order.kind != STEP);
  elapsed += order.nanos;
}

int epoll_pwait(int fd, struct epoll_event *events, int count, int millis, const sigset_t *signals) {
  NEXT(epoll_pwait);
  if (millis == 0 || (!is_stepped && gettid() != getpid())) return next(fd, events, count, millis, signals);
  if (!is_stepped) begin();
  int64_t due = millis < 0 ? INT64_MAX : elapsed + (int64_t)millis * NANOS_A_MILLI;
  do await_step();
  while (elapsed < due && ppoll(&(struct pollfd){fd, POLLIN}, 1, &(struct timespec){0}, nullptr) <= 0);
  report.wakes++;
  return next(fd, events, count, 0, signals);
}
