/*
 * The commit builder: how a plan states its edits, change sets, reads and gates. Only it knows the conflict spaces, and
 * it chooses between listed hashes, runs and the entire table.
 *
 * | values of   | AD_ADD                    | also read by ad_commit_claim    | AD_REMOVE    | AD_UPDATE   |
 * |-------------|---------------------------|---------------------------------|--------------|-------------|
 * | the key     | KEY_INSERTED              | KEY_ABSENT                      | KEY_DELETED  | ROW_UPDATED |
 * | a tuple     | UNIQUE_SET                | UNIQUE_ABSENT                   | UNIQUE_FREED |             |
 * | an endpoint | ENDPOINT_USED of the node | KEY_PRESENT; COUNT, if limited  |              |             |
 *
 * Sets and reads are stored in the order of the calls. The first read that a concurrent writer meets names the conflict,
 * so those that end a write must come first. All state is in the co_write, which frees it with the plan.
 */
#ifndef ADAPTERS_COMMON_COMMIT_H
#define ADAPTERS_COMMON_COMMIT_H

#include "coord/write.h"

typedef enum ad_verb { AD_ADD, AD_REMOVE, AD_UPDATE } ad_verb;

/* The keys, unique tuples or endpoints of some rows of a type. Everything is borrowed for one call. */
typedef struct ad_keys {
    const st_type_def *type; /* of the reader's schema, or else the base's */
    st_run_use use;
    uint32_t unique;     /* the tuple's id */
    uint64_t property;   /* for AD_UPDATE and CO_READ_PROPERTY: its id; 0: any */
    uint64_t listed_max; /* more values than this are named by the fragments' runs, or else count as all */
    /* The rows are given as hashes, */
    const uint64_t *hashes;
    uint64_t hash_count;
    bool unsorted; /* they are part of a set that the caller sorts later */
    /* or as places (store/read/key_pass.h), */
    bool frees_columns; /* the caller holds no column of the reader, so decompressed ones may be freed */
    st_table_reader *reader;
    const st_row_set *places;
    /* or as staged fragments with runs, whose dead rows count too. Hashes may come with them: beyond the limit the runs
     * stand for those as well. */
    const st_edit_add *const *fragments;
    uint32_t fragment_count;
} ad_keys;

/* ---- change sets and reads. Keys without a row or fragment declare nothing. ---- */

uint64_t ad_keys_count(const ad_keys *keys); /* repeated values included */
sluice_status ad_commit_change(co_write *write, ad_verb verb, const ad_keys *keys, sluice_error *err);
/* Endpoints are read in the table of their nodes, except by CO_READ_COUNT and CO_READ_WHOLE_TABLE. */
sluice_status ad_commit_read(co_write *write, co_read_kind kind, const ad_keys *keys, sluice_error *err);
/* AD_ADD, with the reads that keep the constraints on these values true. */
sluice_status ad_commit_claim(co_write *write, const ad_keys *keys, sluice_error *err);
/* Reads the rows at these places, removes their keys and frees their tuples. The edit is the caller's. */
sluice_status ad_commit_delete(co_write *write, st_table_reader *reader, const st_row_set *places, uint64_t listed_max,
                               sluice_error *err);
/* A read of no key, which only a change of the entire table meets, unless it is CO_READ_WHOLE_TABLE. */
sluice_status ad_commit_read_table(co_write *write, co_read_kind kind, uint64_t table, sluice_error *err);
sluice_status ad_commit_change_table(co_write *write, uint64_t table, sluice_error *err); /* all of it */
/* Is this a set that ad_commit_change makes of such keys, for any property? Their rows are not read. */
bool ad_change_is(const co_write *write, const st_change *set, ad_verb verb, const ad_keys *keys);
bool ad_changes_have_table(const st_changes *changes, uint64_t table); /* by ad_commit_change_table */
bool ad_changes_have_tuples(const st_changes *changes);                /* that are set or freed */
void ad_sort_hashes(st_change *set);                                   /* and removes repeated ones */

/* ---- edits ---- */

/* What the names of the files that this plan stages begin with; empty if the write has no attempt. */
#define AD_STEM 48u
void ad_commit_stem(const co_write *write, char ret_stem[AD_STEM]);
/* Moves the edit into the delta, also on failure, after making it delete these row ids (NULL: none). Many ids are staged
 * and synced. The caller has synced the edit's other files. */
sluice_status ad_commit_edit(co_write *write, st_edit *edit, const st_row_set *deleted, sluice_error *err);
/* Makes a list of another snapshot the table's, and changes the entire table. The write must have an attempt. */
sluice_status ad_commit_replace(co_write *write, uint64_t table, const st_table_list *list, sluice_error *err);

/* ---- gates. One that is declared twice is taken once, and exclusively if either says so. ---- */

sluice_status ad_gate_table(co_write *write, uint64_t table, bool exclusive, sluice_error *err);
/* The schema's and the branch's. Both are shared, unless the delta already has a new schema. */
sluice_status ad_gate_branch(co_write *write, sluice_error *err);
sluice_status ad_gate_schema(co_write *write, sluice_error *err); /* exclusively, which keeps out every writer */

#endif
