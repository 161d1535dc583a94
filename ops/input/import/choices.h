/*
 * The choices of an import: what its flags state, else what the record remembers (recall.h), else what inference has guessed.
 *
 * They are settled once, while the inputs are opened. Inference sees only the choices, and neither the request nor the record. It
 * fills what is open by imp_assume, and the commit stores the result (remember.c).
 *
 * A choice belongs to one input (imp_table.choices), to a name such as that of a type (imp_named_choice), or to the whole import
 * (imp_job.choices).
 *
 * Invariant: what inference assumes never changes the origin of a choice, and imp_forget_guesses restores the settled ones.
 */
#ifndef OPS_INPUT_IMPORT_CHOICES_H
#define OPS_INPUT_IMPORT_CHOICES_H

#include "ops/input/formats/job.h"

struct imp_reading;
struct imp_type;

typedef enum imp_origin { IMP_GUESSED, IMP_REMEMBERED, IMP_STATED } imp_origin;

typedef struct imp_named_choice { /* as an item of --key, --edge-key, --endpoints, --link or --positions */
    struct imp_named_choice *next;
    const char *field;
    const char *item;    /* NAME=VALUE */
    const char *settled; /* the item before inference; NULL in a guess */
    imp_origin origin;
    bool states_columns;   /* endpoints: the flag itself names them */
    bool has_guessed_form; /* a remembered link: no value looked like a list, but no flag said so */
} imp_named_choice;

#define IMP_EACH_CHOICE(choice, job, name)                                                                             \
    for (imp_named_choice *choice = imp_seek_choice((job)->choices.named, name); choice;                               \
         choice = imp_seek_choice(choice->next, name))

/* ---- settling ---- */

sluice_status imp_state_choices(imp_job *job,
                                sluice_error *err); /* those of the request, before the tables are opened */
/* Sets table->choices. `earlier` is the record of its file, or NULL. */
void imp_settle_table(const imp_job *job, imp_table *table, const struct imp_reading *earlier);
/* Appends a choice, unless its name has one. *ret_added, which may be NULL, is then NULL. */
sluice_status imp_remember_choice(imp_job *job, const char *field, const char *item, imp_named_choice **ret_added,
                                  sluice_error *err);

/* ---- inference ---- */

/* Goes on as if the request had --FIELD NAME=VALUE, --label VALUE or a flag without a value. Sets *ret_changed if that is new. */
sluice_status imp_assume(imp_job *job, const char *field, const char *name, const char *value, bool *ret_changed,
                         sluice_error *err);
void imp_forget_guesses(imp_job *job); /* before inference starts again */

imp_named_choice *imp_seek_choice(imp_named_choice *first, const char *field); /* the next of this field; NULL */
imp_named_choice *imp_find_choice(const imp_job *job, const char *field, const char *name); /* NULL */
const char *imp_choice(const imp_job *job, const char *field, const char *name);            /* its VALUE; NULL */
bool imp_has_choices(const imp_job *job, const char *field);
bool imp_is_stated(const imp_job *job, const char *field, const char *name);
bool imp_states_endpoint_columns(const imp_job *job, const char *name);
bool imp_had_stated_endpoints(const imp_table *table, const char *label); /* their columns, in an earlier import */

const char *imp_label_column(const imp_job *job, const imp_table *table); /* NULL */
/* Do the table's edges create the missing nodes of this type? NULL: of any. */
bool imp_creates_nodes(const imp_table *table, const struct imp_type *node);

#endif
