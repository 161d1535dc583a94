/*
 * A large compressed buffer (codec.h), read forward through a window, so that memory does not grow with the buffer.
 * Bytes that are skipped are still decompressed. The end of the data, with its checksum, is checked by the read that
 * comes near it.
 */
#ifndef STORE_ARROW_CODEC_WINDOW_H
#define STORE_ARROW_CODEC_WINDOW_H

#include "store/arrow/input.h"

typedef struct st_codec_window st_codec_window;

/* The compressed data are `length` bytes at `offset` of the source, which must outlive the window, and hold `size` bytes. */
sluice_status st_codec_window_open(const st_arrow_source *source, uint64_t offset, uint64_t length, st_arrow_codec kind,
                                   uint64_t size, st_codec_window **ret_window, sluice_error *err);
void st_codec_window_close(st_codec_window *window); /* NULL allowed */

bool st_codec_window_has_passed(const st_codec_window *window, uint64_t from);
/* The plain bytes [from, from + length), which lie in the buffer and have not been passed. They stay valid while later
 * reads lie within them. CORRUPT if the data do not decompress; the window can then only be closed. */
sluice_status st_codec_window_read(st_codec_window *window, uint64_t from, uint64_t length, const uint8_t **ret_bytes,
                                   sluice_error *err);

#endif
