/*
 * Probes check the rules that involve more than one record (part of stage B in docs/internals/protocol.md). Each covers
 * one range of key hashes, so different workers can check one rule. The result does not depend on the number of ranges.
 *
 *   key       a node's key is neither in the base nor earlier in the input
 *   unique    the same for a unique tuple; tuples with a null never collide
 *   ends      an edge's endpoints exist, in the base or in the input
 *   identity  an edge of a keyed type is new
 *   counts    no node exceeds its limit of edges of a type, counting both base and input
 *   stranded  if nodes are replaced, every remaining edge of the base has its endpoints in the input
 *   delete    rejects nothing, but reports each row of the base whose key is in the input, as `other`
 *
 * Runs are joined by hash. Keys are compared too, unless equal hashes prove equal keys. A rule always rejects the later
 * record, so in an insert the first in input order wins. In an upsert the last one wins: the earlier ones are reported
 * together with the winner, and none is rejected.
 */
#ifndef WORKER_LOAD_PROBE_H
#define WORKER_LOAD_PROBE_H

#include "worker/load/scatter.h"

typedef enum wk_rule { /* in the order of the phases of a skipping load; also wk_fault.rule */
                       WK_RULE_ROW,
                       WK_RULE_KEY,
                       WK_RULE_UNIQUE,
                       WK_RULE_ENDS,
                       WK_RULE_IDENTITY,
                       WK_RULE_COUNTS,
                       WK_RULE_STRANDED, /* of no record: it ends also a load that skips bad rows */
                       WK_RULE_DELETE,
                       WK_RULE_END
} wk_rule;

typedef struct wk_probe {
    wk_rule rule;
    const st_type_def *type; /* whose rows are checked */
    const st_type_def *node; /* ends and counts: the type of that end; keys that are row ids: that of their rows */
    wk_run_plan plan;        /* the run that drives it */
    uint64_t limit;          /* counts */
    uint64_t entries;        /* in the runs that drive it: the load's, for `stranded` the base's */
    uint64_t searched;       /* rows of the base in which they are looked up; 0: not known */
    bool alone;              /* rows of the type in the base do not count: they are replaced, or looked for elsewhere */
    bool node_alone;         /* ends: nodes of the base do not count */
    bool node_named;         /* ends: row ids that the load gives to its own nodes */
    bool of_names;           /* checked on load-local names (worker/load/names.h) */
    bool last_counts;        /* keys, alone: of equal rows the last one counts, and the earlier ones are reported */
    bool must_exist;         /* keys: those that the base lacks are refused instead */
    /* Rows of the base that the load deletes, by wk_row_code: for `ends` nodes, else rows of the type. With it, keys are
     * checked only of added rows. NULL: none. Unique tuples have the catalogue's hidden rows instead. */
    const st_row_set *removed;
    struct wk_staged_rows
        *given;                /* a delete of edges without a key, whose rows give properties (by_values.h); or NULL */
    const st_type_def *joined; /* delete: the type in the base, */
    st_run_use joined_use;     /* and where its rows hold the key */
    wk_scatter_files end_files, node_files; /* ends and stranded: its scattered keys, if it has any */
} wk_probe;

/* A row that a rule refuses. `stranded` refuses no row of the load: `other` is the edge of the base. */
typedef struct wk_event {
    uint32_t probe;
    uint32_t item; /* of the catalogue */
    uint64_t position;
    uint32_t argument; /* the record that the row is */
    uint64_t record;
    bool has_other, other_in_base; /* the row that was there first */
    uint32_t other_item;
    uint64_t other_position;
} wk_event;
typedef sluice_status wk_event_fn(void *context, const wk_event *event, sluice_error *err);

/* Everything that has to be checked for what a catalogue holds; in order of rules. The caller frees the array. */
sluice_status wk_probes_make(const st_schema *schema, const wk_catalogue *catalogue, wk_probe **ret_probes,
                             uint32_t *ret_count, sluice_error *err);
/* The probe of one end of the edges of a type in the base, whose nodes are replaced. */
sluice_status wk_probe_make_stranded(const st_type_def *type, const st_type_def *node, st_run_use use,
                                     st_snapshot *base, wk_probe *ret_probe, sluice_error *err);
/* Into how many ranges a probe is cut: by its entries and the searched rows, never by the number of workers. (In builds with failpoints
 * SLUICE_TEST_RANGE=ENTRIES makes ranges smaller.) */
uint32_t wk_probe_ranges(const wk_probe *probe);
wk_range wk_probe_range(uint32_t ranges, uint32_t number); /* whole buckets (scatter.h) */
/* Sets how many files of scattered keys a probe of ends or stranded edges has: none unless they pay. The caller numbers
 * them. */
sluice_status wk_probe_count_files(wk_probe *probe, st_snapshot *base, const wk_catalogue *catalogue,
                                   sluice_error *err);

typedef struct wk_probe_run {
    pf_volume *volume;
    const wk_spool *spool; /* the attempt's; NULL: none */
    st_snapshot *base;
    const wk_catalogue *catalogue;
    const wk_probe *probe;
    st_row_set *const *except; /* per item of the catalogue: rows that the probe is not about; NULL: none */
    st_row_set *const *weak;   /* likewise, last_counts: rows that never count while another row of their key can */
    const st_row_set *hidden; /* unique: rows of the base that give their tuple up, as wk_row_code has them; NULL: those
                                 of the catalogue */
    uint32_t plan;            /* names the files of scattered keys */
    uint32_t number;          /* goes into the events */
    wk_range range;
    wk_event_fn *each;
    void *context;
} wk_probe_run;
sluice_status wk_probe_check(const wk_probe_run *run, sluice_error *err);
/* Writes one of the probe's files of scattered keys. It needs no range and reports nothing. */
sluice_status wk_probe_scatter(const wk_probe_run *run, uint32_t file, sluice_error *err);

#endif
