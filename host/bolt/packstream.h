/*
 * PackStream, the encoding of Bolt's messages, with the structures of Bolt 4 and 5. The rest of the host speaks tagged JSON
 * (query/value/convert.h), so messages are read into values, which convert to it, and are written from it.
 *
 * Both directions take any bytes. Errors go to cx->err.
 */
#ifndef HOST_BOLT_PACKSTREAM_H
#define HOST_BOLT_PACKSTREAM_H

#include "query/value/convert.h"

enum {
    BOLT_TINY_STRING = 0x80, /* these four hold a count below 16 */
    BOLT_TINY_LIST = 0x90,
    BOLT_TINY_MAP = 0xA0,
    BOLT_STRUCTURE = 0xB0,
    BOLT_NULL = 0xC0,
    BOLT_FLOAT = 0xC1,
    BOLT_FALSE = 0xC2,
    BOLT_TRUE = 0xC3,
    BOLT_INTEGER = 0xC8, /* from here on, the low two bits choose a width of 1, 2, 4 or 8 bytes */
    BOLT_BYTES = 0xCC,
    BOLT_STRING = 0xD0,
    BOLT_LIST = 0xD4,
    BOLT_MAP = 0xD8
};

/* The fields of a message, as a list in cx->arena that borrows `bytes`. It takes at most 32 bytes for each of theirs,
 * and beyond 256 MiB at most 4 (RESOURCE_LIMIT).
 * INPUT_SYNTAX if they are malformed. Without `temporal` that includes temporal values, whose zones are read from files. */
sluice_status bolt_unpack(qy_context *cx, const uint8_t *bytes, size_t length, bool temporal, qy_value *ret_fields);

typedef struct bolt_dialect {  /* zeroed for Bolt 5 with native ids */
    bool lacks_element_ids;    /* nodes and relationships have only integer ids */
    bool counts_local_seconds; /* a datetime counts from 1970 on its own clock, not in UTC */
    bool has_neo4j_ids;        /* the element ids in the JSON have that form (query/graph/id_form.h) */
} bolt_dialect;

/* Appends one value of tagged JSON, as compact as qy_to_json writes it. After a failure `out` has a part of it. */
sluice_status bolt_pack(qy_context *cx, bolt_dialect dialect, const char *json, size_t length, pf_buffer *out);

#endif
