/*
 * The names of an export's files.
 *
 * A type's file is STEM.EXTENSION. The stem is the type's name, unless this system forbids that or would confuse it with
 * another type's. Then it is a *substitute*, such as NUL=1a2b3c4d: no type's name has a "=", and the digits are a hash of
 * the name. Every system imports both.
 */
#ifndef OPS_READ_EXPORT_H
#define OPS_READ_EXPORT_H

#include "store/schema/schema.h"

/* The name of the schema's file: these around the extension of the other files. It is hidden, so that globs and the
 * readers of datasets pass over it. */
#define OP_EXPORT_SCHEMA     ".schema."
#define OP_EXPORT_SCHEMA_END ".json"

/* The member of that file which is true if cells of the CSV files have marks (worker/ingest/text_mark.h). */
#define OP_EXPORT_TEXT_MARKS "text_marks"

#define OP_EXPORT_STEM_MAX (255 + sizeof "=1a2b3c4d")

/* `type` is one of `schema`. */
sluice_status op_export_stem(const st_schema *schema, const st_type_def *type, char ret_stem[OP_EXPORT_STEM_MAX],
                             sluice_error *err);
void op_export_substitute(const char *type, char ret_stem[OP_EXPORT_STEM_MAX]);

#endif
