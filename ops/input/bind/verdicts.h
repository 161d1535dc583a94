/*
 * Which node each row of a load means (bind.h).
 *
 * That can depend on earlier rows, which may lie in any chunk. So the workers search the base and write a short *claim* for each row.
 * The leader replays the claims in order of the input, chooses the tables, and writes a *verdict* for each row. Only hashes and
 * numbers pass through the leader. All rows of an insert without a column of labels have one verdict, and need no claims.
 */
#ifndef OPS_INPUT_BIND_VERDICTS_H
#define OPS_INPUT_BIND_VERDICTS_H

#include "ops/input/bind/binder.h"

typedef struct bind_verdict {
    uint64_t place;  /* in the base if it exists, and else the first row that names it */
    uint64_t key;    /* its id; of a new node with a declared key, the number of that text, or 0 for the row's own */
    uint32_t text;   /* the number of its labels, or of its refusal */
    uint32_t rule;   /* by which it was found, or BIND_NO_RULE */
    uint16_t choice; /* for bind_choose_reading with that rule */
    uint16_t type;   /* its position, or BIND_NO_TYPE */
    uint16_t given;  /* a bit, modulo 16, for each rule under which this or an earlier row has given the node a value */
    bool exists : 1, refused : 1;
    bool is_restored : 1; /* bind_keep_unique has replaced a unique value of the row */
    bool is_known : 1;    /* the base alone finds this node by that rule, under all labels that it will have */
} bind_verdict;

typedef struct bind_node_claim { /* its names follow. Texts are numbered among those of its task */
    bind_verdict stored;         /* what the base alone shows */
    uint32_t labels;             /* those that the row lists, together with the input's; 0: it lists none */
    uint32_t key;                /* the declared key that a new node would have, if another input may need it; else 0 */
    uint32_t name_count : 24;
    bool is_second_choice
        : 1; /* a later property of --identify-by has found it, which counts only if no other row names that node */
    bool has_id : 1; /* the row gives `stored.key` as its `_id` */
    bool must_exist : 1;
} bind_node_claim;

typedef struct bind_node_name { /* the hash of an `_id` or a unique value */
    uint64_t hash;
    uint64_t check : 22, kind : 4, rule : 20, choice : 16;
    uint64_t sought : 1; /* an earlier row that gave it is this node */
    uint64_t given : 1;
} bind_node_name;

typedef struct bind_verdicts {
    const st_schema *schema; /* the base's, or `grown` */
    st_schema *grown;        /* by the tables of the nodes */
    bind_texts texts;
    bind_verdict *of_inputs; /* for those without claims */
    pf_map rows;
} bind_verdicts;

/* ---- node_claims.c ---- */

bool bind_needs_claims(const bind_state *binder, const bind_input *input);
sluice_status bind_refuse_several_nodes(bind_state *binder, sluice_error *err);
/* Do several unique values of the current input have an equal say in which node a row means? */
bool bind_has_rival_rules(const bind_input *input);
/* Refuses a row because those values do not find the same node. */
sluice_status bind_refuse_disagreement(bind_state *binder, sluice_error *err);
/* Moves the current row's refusal into the texts, and clears the error. */
sluice_status bind_keep_refusal(bind_state *binder, bind_texts *texts, uint32_t *ret_number, sluice_error *err);
sluice_status bind_repeat_refusal(bind_state *binder, st_datum text, sluice_error *err);

/* ---- node_labels.c. Labels are values of `_labels`, where null stands for those of the type. ---- */

/* Those of the row's cell and of the input, in binder->text; or it refuses the row. */
sluice_status bind_read_labels(bind_state *binder, const wk_cell *cell, st_datum *ret_labels, sluice_error *err);

typedef struct bind_placement { /* of a node of the current input */
    uint64_t table;             /* 0: no row has named it before */
    st_datum labels;
    bool exists;
} bind_placement;
/* Applies a row that lists these labels, or none. The private schema may grow, and the row may be refused. New labels are in
 * binder->text. */
sluice_status bind_place_node(bind_state *binder, st_schema *schema, st_datum listed, bind_placement *node,
                              sluice_error *err);

/* ---- node_verdicts.c ---- */

/* The leader, after the phase `identify`. It grows this private copy of the base's schema. */
sluice_status bind_resolve_nodes(bind_state *binder, st_schema *schema, sluice_error *err);
sluice_status bind_verdicts_get(bind_state *binder, sluice_error *err); /* sets binder->verdicts */
void bind_verdicts_free(bind_verdicts *verdicts);                       /* NULL allowed */

#endif
