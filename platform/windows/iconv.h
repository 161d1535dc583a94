/*
 * iconv, as far as the loader uses it: to UTF-8, from the Unicode encodings and from code pages of one or two bytes.
 */
#ifndef PLATFORM_WINDOWS_ICONV_H
#define PLATFORM_WINDOWS_ICONV_H

#include <stddef.h>

typedef struct win_decoder *iconv_t;
iconv_t iconv_open(const char *utf8, const char *encoding);
size_t iconv(iconv_t decoder, char **from, size_t *left, char **to, size_t *room);
int iconv_close(iconv_t decoder);

#endif
