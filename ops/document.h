/*
 * Writing and reading the members of result documents.
 */
#ifndef OPS_DOCUMENT_H
#define OPS_DOCUMENT_H

#include "store/format/json.h"
#include "store/format/tree.h"

/* Each adds one member to the open object. */
void op_put_text(st_json *json, const char *name, const char *text); /* NULL: null; invalid UTF-8 becomes U+FFFD */
void op_put_buffer(st_json *json, const char *name, const pf_buffer *text);
void op_put_json(st_json *json, const char *name, const char *value); /* already JSON; NULL: null */
void op_put_number(st_json *json, const char *name, uint64_t number);
void op_put_double(st_json *json, const char *name, double number);
void op_put_bool(st_json *json, const char *name, bool value);
void op_put_id(st_json *json, const char *name, const pf_id *id); /* nil: null */
void op_put_object(st_json *json, const char *name);              /* left open */
void op_put_array(st_json *json, const char *name);               /* left open */
/* A copy of a parsed value. */
void op_put_node(st_json *json, const st_node *node);

/* Every part of an error as members of the open object, and back. `text` and `hint` may quote the request. */
void op_put_error(st_json *json, const sluice_error *error);
sluice_status op_read_error(const st_node *object, sluice_error *ret_error); /* returns its code */

/* Parses a document of ours and passes it to `each`. */
sluice_status op_with_document(const void *text, size_t length,
                               sluice_status (*each)(void *context, const st_node *document, sluice_error *err),
                               void *context, sluice_error *err);
/* These accept any node, or NULL, and give NULL, 0 or false where there is no such member. */
const st_node *op_member(const st_node *object, const char *name);
const st_node *op_member_first(const st_node *object, const char *name); /* of an array or object */
const char *op_member_text(const st_node *object, const char *name);     /* of a string or number */
uint64_t op_member_number(const st_node *object, const char *name);      /* negative: two's complement */
bool op_member_bool(const st_node *object, const char *name);

#endif
