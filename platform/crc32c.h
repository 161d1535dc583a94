/*
 * CRC-32C (Castagnoli), only on processors that have an instruction for it.
 */
#ifndef PLATFORM_CRC32C_H
#define PLATFORM_CRC32C_H

#include <stddef.h>
#include <stdint.h>

bool pf_crc32c_is_available(void);
/* Continues `crc`, which is 0 at the start. */
uint32_t pf_crc32c(uint32_t crc, const uint8_t *bytes, size_t length);

#endif
