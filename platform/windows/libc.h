/*
 * What all layers use of glibc and MinGW lacks or does differently. The Windows build includes it before every source file.
 */
#ifndef PLATFORM_WINDOWS_LIBC_H
#define PLATFORM_WINDOWS_LIBC_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define EDQUOT                                 200
#define PTHREAD_RECURSIVE_MUTEX_INITIALIZER_NP PTHREAD_RECURSIVE_MUTEX_INITIALIZER

void *memmem(const void *bytes, size_t length, const void *wanted, size_t wanted_length);
void *memrchr(const void *bytes, int wanted, size_t length);
char *stpcpy(char *to, const char *from);
char *strsep(char **rest, const char *separators);
char *strcasestr(const char *text, const char *wanted);

/* Both are stable, as glibc's are, so that rows come in the same order on both systems. */
void qsort_r(void *items, size_t count, size_t size, int (*compare)(const void *, const void *, void *), void *context);
void win_qsort(void *items, size_t count, size_t size, int (*compare)(const void *, const void *));
#define qsort win_qsort

void tdestroy(void *root, void (*release)(void *key));

/* UTF-8, and from the process's environment instead of the C runtime's copy. The text stays valid. */
char *win_getenv(const char *name);
#define getenv        win_getenv
#define secure_getenv win_getenv

/* Only the C locale. These two overwrite the text's decimal point with the runtime's. */
typedef const char *locale_t;
#define newlocale(mask, name, base) (name)
#define freelocale(locale)          ((void)(locale))
double strtod_l(char *text, char **ret_end, locale_t locale);
float strtof_l(char *text, char **ret_end, locale_t locale);

/* For platform/wide_float.h. The first returns the x87's previous control word, and the second restores that. */
unsigned short win_widen_precision(void);
void win_restore_precision(const unsigned short *control_word);

#endif
