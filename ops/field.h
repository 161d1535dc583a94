/*
 * Request fields: declared once per operation, and parsed by the same rules from flags and from JSON.
 *
 * A field "dry-run" is the flag --dry-run and the JSON member "dry_run". Errors of every layer refer to it as
 * `--dry-run`; op_spell_error rewrites that for the other front ends.
 */
#ifndef OPS_FIELD_H
#define OPS_FIELD_H

#include "platform/fail.h"
#include "platform/ids.h"
#include <stddef.h>

#define OP_FIELDS_MAX 72
#define OP_NAME_BYTES 40

typedef enum op_kind {
    OP_FLAG,
    OP_TEXT,
    OP_NUMBER, /* 0 .. 2^63 - 1 */
    OP_SIZE,   /* bytes, with K, M, G, T (powers of 1024; also KiB, MiB, ...) */
    OP_ID,     /* a UUID */
    OP_BYTE,   /* one ASCII character, or "tab" */
    OP_CHOICE, /* one of the words in `value`, separated by | */
    OP_LIST,   /* of strings: the remaining operands, or a repeated flag */
    OP_CONTENT /* the content of an input, which replaces reading the file; has no flag */
} op_kind;

enum op_field_trait {
    OP_OPERAND = 1 << 0, /* positional on the command line, in the order of declaration */
    OP_REQUIRED = 1 << 1,
    OP_POSITIVE = 1 << 2,
    OP_BRANCH = 1 << 3,      /* names an existing branch: NOT_FOUND suggests the nearest one */
    OP_INPUT = 1 << 4,       /* a file to read (in a list: TYPE=FILE); a host receives it as a descriptor */
    OP_OUTPUT = 1 << 5,      /* a file to write; for other users, a host receives it as a descriptor */
    OP_OBJECT = 1 << 6,      /* the text of a JSON object or array, which a JSON request may also hold as such */
    OP_DERIVED = 1 << 7,     /* an id for which any text may stand: op_id_of_text */
    OP_ONE_OR_MORE = 1 << 8, /* a list that is a string in JSON when it has one item */
    OP_DENIABLE = 1 << 9     /* a flag for which false differs from the default, so a host must be told */
};

typedef struct op_field {
    const char *name;
    char letter; /* of the short flag; 0: none */
    op_kind kind;
    const char *value; /* its placeholder in the help, or the choices; NULL for a flag */
    const char *help;
    unsigned traits;
} op_field;

/* Zero when not given. Strings are borrowed. */
typedef struct op_value {
    bool given;
    bool denied; /* FLAG: the request says false */
    const char *text;
    const char **items; /* LIST; OP_OBJECT: the memory of a text that was made from an object */
    uint64_t number;    /* NUMBER, SIZE, BYTE; CHOICE: its index; LIST: items; CONTENT: bytes */
    pf_id id;
} op_value;

/* Parses the text of a scalar field. USAGE names the field and what it expects. */
sluice_status op_parse_value(const op_field *field, const char *text, op_value *value, sluice_error *err);
/* The operation id that a text stands for: the UUID that it spells, unless that is nil, or else the version 8 UUID of its
 * SHA-256. Receipts are stored under the result, so this never changes. */
pf_id op_id_of_text(const char *text);
/* The field's name as a JSON member. Returns `name`. */
const char *op_member_name(const op_field *field, char name[OP_NAME_BYTES]);

/* clang-format off */
#define OP_SNAPSHOT_FIELDS OP_READ_BRANCH_FIELD, \
    {"at", 0, OP_TEXT, "PLACE", "a commit id, generation number, time, checkpoint or head~N", 0}
#define OP_READ_BRANCH_FIELD {"branch", 0, OP_TEXT, "B", "the branch to read (default: main)", OP_BRANCH}
#define OP_WRITE_BRANCH_FIELD {"branch", 0, OP_TEXT, "B", "the branch to write (default: main)", OP_BRANCH}
#define OP_TYPE_FIELD(traits) {"type", 0, OP_TEXT, "TYPE", "a type, or a label such as :Person", OP_OPERAND | (traits)}
#define OP_PARAMETER_FIELDS \
    {"param", 0, OP_LIST, "NAME=VALUE", \
     "binds $NAME to a JSON value, or else to the text; NAME:TYPE=VALUE sets the type", 0}, \
    {"params", 0, OP_TEXT, "JSON", "all parameters, as one object", OP_OBJECT}
#define OP_DRY_RUN_FIELD {"dry-run", 0, OP_FLAG, NULL, "check everything and change nothing", 0}
#define OP_ID_FIELD \
    {"op-id", 0, OP_ID, "ID", "a UUID or any text; a retry with the same id and request returns the first result", OP_DERIVED}
#define OP_COMMIT_FIELDS OP_ID_FIELD, \
    {"if-head", 0, OP_ID, "COMMIT", "only if this is the head of the branch", 0}, \
    {"message", 'm', OP_TEXT, "TEXT", "the commit message", 0}
#define OP_WORKERS_FIELD \
    {"workers", 0, OP_NUMBER, "N", "worker processes (default: SLUICE_WORKERS, else one per processor)", OP_POSITIVE}
#define OP_MEMORY_FIELD \
    {"memory", 0, OP_SIZE, "SIZE", "memory limit for all processes, such as 512M (default: half of RAM)", OP_POSITIVE}
#define OP_OPTIONAL_MEMORY_FIELD {"memory", 0, OP_SIZE, "SIZE", "memory limit, such as 512M (default: none)", OP_POSITIVE}
/* clang-format on */

#endif
