/*
 * How an import reads the rows of the graph, and its read set.
 *
 * An import reads before its write begins, so the write protocol does not see these reads. Instead they all use one state,
 * job->seen, and each is recorded with the hashes of the values that it has sought. Each plan of the load then compares that state
 * with its own base (reads.c). If a sought value has another owner there, the import starts again.
 *
 *   stored.c  finds the rows, by a scan or by probes
 *   reads.c   records the reads, and checks them for the load
 *
 * Invariant: every table whose rows were read in job->seen has a recorded read, and no rows were read in another snapshot.
 * SLUICE_CHECK_READS=1 asserts both.
 */
#ifndef OPS_INPUT_PASSES_STORED_H
#define OPS_INPUT_PASSES_STORED_H

#include "ops/input/passes/collect.h"

/* ---- reads.c ---- */

/* How much the result of an import depends on a read, in ascending order. */
typedef enum imp_reliance {
    /* Not at all: it only chooses between ways to the same rows, or leads to a message. */
    IMP_FOR_ADVICE,
    /* On keys that become endpoints or new nodes. The loader declares those reads itself, so they are only checked. */
    IMP_LIKE_LOADER,
    /* On which rows have the values that were sought. */
    IMP_ON_SOUGHT,
    /* On all values of the column. */
    IMP_ON_ALL
} imp_reliance;

/* Opens job->seen unless it is open. The job owns it. There must be a graph. */
sluice_status imp_see(imp_job *job, st_snapshot **ret_snapshot, sluice_error *err);
/* Records a read of a property. With NULL, it is of the keys of nodes or the sources of edges. The type need not exist yet. */
sluice_status imp_record_read_of(imp_job *job, const char *type, const char *property, imp_reliance reliance,
                                 uint32_t *ret_read, sluice_error *err);
sluice_status imp_record_sought(imp_job *job, uint32_t read, const imp_key *value, sluice_error *err);
void imp_assert_reads_recorded(const imp_job *job);
void imp_close_unread(st_snapshot *snapshot); /* one of imp_snapshot, in which no rows were read. NULL is allowed */
/* Sets job->options.reads. The load then fails with READ_SET_CHANGED and the reason STALE_INPUT if they do not hold. */
void imp_pass_reads_to_load(imp_job *job);
void imp_forget_reads(imp_job *job); /* and closes job->seen */

/* ---- stored.c ---- */

typedef struct imp_stored_row {
    const st_column *columns; /* of an edge its endpoints; of a node its key, and then the property that is read */
    uint32_t count;
    uint64_t row; /* in them */
    uint64_t id;
} imp_stored_row;

typedef struct imp_stored {      /* a column of the graph in which values are sought */
    const char *type, *property; /* as for imp_record_read_of */
    imp_reliance reliance;
    /* Gets at least the rows with a sought value, and the combiner's context. It may call imp_collect. */
    sluice_status (*each)(imp_job *job, void *context, const imp_stored_row *row, sluice_error *err);
    imp_combiner combiner;

    /* Set by imp_stored_open */
    uint32_t read;
    bool is_probed; /* the inputs are small beside the table, and a run finds the rows with a value */
    uint64_t table; /* 0: the graph has no such rows */
    uint32_t columns[ST_KEY_MEMBERS_MAX + 1], column_count;
    st_run_use use;
    uint32_t unique, probed_set;
} imp_stored;

sluice_status imp_stored_open(imp_job *job, imp_stored *stored, sluice_error *err);
/* All its rows, unless it is probed. */
sluice_status imp_stored_scan(imp_job *job, const imp_stored *stored, sluice_error *err);
/* Records that job->key is sought. If the column is probed, `each` gets the rows with that value. */
sluice_status imp_stored_seek(imp_job *job, const imp_stored *stored, sluice_error *err);
sluice_status imp_key_of_stored(imp_job *job, const st_column *members, uint32_t count, uint64_t row,
                                sluice_error *err); /* sets job->key */

/* From now until imp_keys_clear, the set also has what `each` collects, if it is asked by the two functions after these. */
sluice_status imp_include_stored(imp_job *job, uint32_t set, const imp_stored *stored, sluice_error *err);
sluice_status imp_include_stored_keys(imp_job *job, uint32_t set, const char *type, imp_reliance reliance,
                                      sluice_error *err);
/* The digest of job->key, which imp_key_lookup can then answer. */
sluice_status imp_key_prepare(imp_job *job, uint32_t set, imp_key *ret_key, sluice_error *err);
sluice_status imp_key_seek(imp_job *job, uint32_t set, const imp_key **ret_entry, sluice_error *err);

/* Adds all keys of a type to a set, for the workers of RDF, which record nothing. */
sluice_status imp_keys_of_graph(imp_job *job, const char *type, uint32_t set, sluice_error *err);

bool imp_probes_graph(const imp_job *job); /* may a task of a pass do so? */
uint64_t imp_count_input_bytes(const imp_job *job);

#endif
