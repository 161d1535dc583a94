/*
 * Turns a JSON array of records into JSON Lines as it arrives: element N becomes line N. The parser of the lines checks
 * the elements; this checks only what lies between them. A text that does not begin with "[" passes unchanged.
 */
#ifndef HOST_API_ARRAY_H
#define HOST_API_ARRAY_H

#include "platform/fail.h"
#include <stddef.h>
#include <stdint.h>

typedef struct api_array {
    enum { API_ARRAY_NONE, API_ARRAY_POSSIBLE, API_ARRAY_OPEN, API_ARRAY_CLOSED } state; /* start it as POSSIBLE */
    bool in_string, escaped, in_element;
    uint64_t depth;    /* within the element */
    uint64_t leading;  /* bytes before the array */
    uint64_t elements; /* that are complete */
} api_array;

/* Converts the new bytes, from `start` to `length`, in place. Those before them are what the caller still has of the
 * earlier ones. INPUT_SYNTAX names the element. */
sluice_status api_array_convert(api_array *array, char *bytes, size_t start, size_t length, sluice_error *err);
/* INPUT_SYNTAX if an array is open. */
sluice_status api_array_end(const api_array *array, sluice_error *err);

#endif
