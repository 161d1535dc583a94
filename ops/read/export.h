/*
 * The name of the file in which an export keeps its schema: these around the extension of its other files. It is
 * hidden, so that globs and the readers of datasets pass over it.
 */
#ifndef OPS_READ_EXPORT_H
#define OPS_READ_EXPORT_H

#define OP_EXPORT_SCHEMA     ".schema."
#define OP_EXPORT_SCHEMA_END ".json"

#endif
