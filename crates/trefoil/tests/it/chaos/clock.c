// Library that is loaded before a node's program and sets its clock: adds the seconds in the file TREFOIL_CHAOS_CLOCK, an integer of eight
// bytes, to the time of day. Clocks that only measure durations stay as they are.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>

static const volatile int64_t *offset_s;
static int (*system_clock)(clockid_t, struct timespec *);

__attribute__((constructor)) static void open_offset(void) {
    const char *path = getenv("TREFOIL_CHAOS_CLOCK");
    int file = path ? open(path, O_RDONLY) : -1;
    void *offset = file < 0 ? MAP_FAILED : mmap(0, sizeof *offset_s, PROT_READ, MAP_SHARED, file, 0);
    if (offset != MAP_FAILED) offset_s = offset;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    if (!system_clock) system_clock = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
    int result = system_clock(clock, time);
    if (result == 0 && clock == CLOCK_REALTIME && offset_s) time->tv_sec += *offset_s;
    return result;
}
