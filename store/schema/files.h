/*
 * The files of schema/. <identity>.json holds a schema's canonical text, or for a large schema (large.h) a *patch*: the text,
 * compressed with a *base* as its dictionary. A base, <sha256>.base, is the text of this or an earlier schema.
 *
 * Invariant: every patch has its base. A base is durable before its patch is created, and gc removes it after its patches.
 * Lock rule: once a graph exists, files are created under the shared reclaim lock, and removed under the exclusive one.
 */
#ifndef STORE_SCHEMA_FILES_H
#define STORE_SCHEMA_FILES_H

#include "store/schema/schema.h"

#define ST_SCHEMA_FOLDER "schema"

typedef struct st_schema_text {
    pf_sha256 digest;
    pf_buffer bytes; /* empty: none */
} st_schema_text;

/* Makes the schema's file durable. With `base` NULL it holds the text. Otherwise it is a patch, and *base is replaced if
 * it is empty or too different. */
sluice_status st_schema_file_write(pf_volume *volume, const st_schema_text *text, st_schema_text *base,
                                   sluice_error *err);
/* Reads the base of this schema. *base is left empty if the schema has no readable one. */
void st_schema_base_find(pf_volume *volume, const pf_sha256 *identity, st_schema_text *base);
void st_schema_base_path(const pf_sha256 *digest, char ret_path[ST_SCHEMA_PATH]);

typedef struct st_schema_file {
    enum {
        ST_SCHEMA_NO_FILE, /* it is gone, or has a foreign name */
        ST_SCHEMA_CLOSED,  /* or unrecognizable */
        ST_SCHEMA_OPEN,
        ST_SCHEMA_PATCH,
        ST_SCHEMA_BASE
    } kind;
    pf_sha256 digest, base; /* from its name; of a patch */
    char path[ST_SCHEMA_PATH];
} st_schema_file;
/* Classifies an entry of schema/ by its name and first bytes. */
sluice_status st_schema_file_peek(pf_volume *volume, const char *name, st_schema_file *ret_file, sluice_error *err);

#endif
