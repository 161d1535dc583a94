/*
 * Making key directories (store/fragment/key_directory.h) as tasks of a job, and the coders that store endpoints as ranks in them.
 *
 * A *key set* is the keys of one node type. The first phase writes each set as pieces (worker/load/key_pieces.h), with a task for each
 * piece. The second has a task for each directory, which is a set in one edge table. It reuses a directory of that table which has
 * exactly these keys, or else writes one. Any process may then ask for a directory's coder, which maps the pieces.
 *
 * Every process must list the same sets and directories. So the leader chooses them, and passes its choice on in an input or a note.
 *
 * Crash rule: a new directory and its name are durable when ad_directories_run returns. It is an orphan of the attempt until an edit
 * names it. A reused one is kept from gc only by a pin on `reusable`. Pieces go with the attempt.
 */
#ifndef ADAPTERS_COMMON_DIRECTORIES_H
#define ADAPTERS_COMMON_DIRECTORIES_H

#include "coord/pool/job.h"
#include "worker/load/key_pieces.h"

#define AD_DIRECTORY_NAMES 256u /* numbers that the tries of one directory may use */

/* Are so many edges of a table, written with this setting, enough for a directory of any size? */
bool ad_directory_may_pay(uint64_t edges, st_compression compression);
/* Can a directory have these keys, and do its pieces fit into memory? */
bool ad_directory_fits(wk_key_size size);
/* Does a directory of these keys fit, and save bytes? `endpoints` counts those of the edges that have the keys' node type. */
bool ad_directory_pays(wk_key_size size, uint64_t edges, uint64_t endpoints, st_compression compression);

typedef struct ad_key_set {
    wk_key_source source;  /* only ad_directory_piece reads more than its `node` */
    uint32_t pieces;       /* from wk_key_pieces_choose */
    wk_key_pieces *mapped; /* NULL at first */
} ad_key_set;

typedef struct ad_directory {
    uint64_t table;     /* of the edges */
    uint32_t set;       /* index into `sets` */
    st_key_coder coder; /* zeroed at first */
} ad_directory;

/* The caller owns the arrays. */
typedef struct ad_directories {
    const co_task_phase *pieces, *files; /* with the same input and scope; `pieces` streams */
    ad_key_set *sets;
    uint32_t set_count;
    ad_directory *items;
    uint32_t count;
    uint64_t first_number; /* in the names of the files, which take AD_DIRECTORY_NAMES each */
    st_snapshot *reusable; /* whose directories ad_directory_file may reuse; NULL: none */
} ad_directories;

/* The leader: runs both phases. */
sluice_status ad_directories_run(const co_runner *runner, const ad_directories *all, sluice_error *err);
/* The tasks of the two phases. */
sluice_status ad_directory_piece(const co_runner *runner, const ad_directories *all, co_task *task, sluice_error *err);
sluice_status ad_directory_file(const co_runner *runner, ad_directories *all, co_task *task, sluice_error *err);

typedef struct ad_directory_outcome {
    st_directory_ref ref; /* without a name if the set has no key */
    bool is_reused;
    uint32_t tries; /* names that earlier tries had taken: their files are orphans */
} ad_directory_outcome;
/* Any process, afterwards. */
sluice_status ad_directory_result(const co_runner *runner, const ad_directories *all, uint32_t directory,
                                  ad_directory_outcome *ret_outcome, sluice_error *err);
/* Likewise. The coder is valid until ad_directories_unmap. It is NULL if the set has no key. */
sluice_status ad_directory_coder(const co_runner *runner, ad_directories *all, uint32_t directory,
                                 const st_key_coder **ret_coder, sluice_error *err);
/* Call it before the arrays are freed. Coders can be asked for again afterwards. */
void ad_directories_unmap(ad_directories *all);

#endif
