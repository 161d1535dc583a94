/*
 * Futexes in the first 4 KiB of a file, for processes that share nothing else. The words are read and written with
 * pf_read and pf_write. Only the kernel dereferences the mapping, so truncation or a full disk cannot raise SIGBUS.
 */
#ifndef PLATFORM_LINUX_FILE_FUTEX_H
#define PLATFORM_LINUX_FILE_FUTEX_H

#include "platform/volume/volume.h"

typedef struct pf_file_futex {
    char *page; /* NULL on a simulated volume */
} pf_file_futex;

sluice_status pf_file_futex_open(pf_volume *volume, const char *path, pf_file_futex *ret_futex, sluice_error *err);
void pf_file_futex_close(pf_file_futex *futex); /* safe on a zeroed one */
/* Sleeps while the word at `offset` equals `value`, until a wake that has one of its `bits`, or the deadline. May return
 * early. */
void pf_file_futex_wait(const pf_file_futex *futex, size_t offset, uint32_t value, uint32_t bits, pf_deadline deadline);
/* Wakes up to `count` sleepers, the longest sleeping first. True if there was one. */
bool pf_file_futex_wake(const pf_file_futex *futex, size_t offset, uint32_t bits, int count);
/* For a caller that polls instead of sleeping: lets other processes run. False if polling is pointless (simulation). */
bool pf_file_futex_yield(const pf_file_futex *futex);

#endif
