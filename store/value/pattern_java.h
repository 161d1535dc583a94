/*
 * From the syntax of java.util.regex.Pattern to PCRE2's.
 */
#ifndef STORE_VALUE_PATTERN_JAVA_H
#define STORE_VALUE_PATTERN_JAVA_H

#include "store/value/pattern.h"

/* Like st_pattern_compile_for. `text` is valid UTF-8. One that is not in Java's syntax is compiled as it is. */
sluice_status st_pattern_compile_java(const char *text, st_pattern_use use, st_pattern **ret_pattern,
                                      sluice_error *err);

#endif
