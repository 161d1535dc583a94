/*
 * What one process knows of a load's key directories (load_keys.h). load_keys.c fills it, load_keys_stage.c stages the rows with it,
 * and load_state.c frees it.
 */
#ifndef ADAPTERS_LOAD_LOAD_KEYS_IMPL_H
#define ADAPTERS_LOAD_LOAD_KEYS_IMPL_H

#include "adapters/common/directories.h"
#include "adapters/load/load_keys.h"

#define LOAD_NO_ROOM_NOTE "key-no-room" /* of the job: a payload with directories found no room */

/* The note of the choice is a choice_head, an array of chosen_set and an array of chosen_directory. */
typedef struct choice_head {
    pf_id base;
    uint64_t incarnation, generation; /* of the base */
    bool may_reuse;
} choice_head;

typedef struct chosen_set {
    uint32_t type, pieces;
    bool has_stored;  /* the keys of the base's nodes are among its keys */
    pf_sha256 stored; /* those nodes, by digest_nodes */
} chosen_set;

typedef struct chosen_directory {
    uint32_t type, set;
} chosen_directory;

typedef struct type_facts { /* under the payload */
    uint64_t records;
    st_compression compression;
    bool is_staged_early; /* a node type with a text key, at an end of enough edges */
} type_facts;

typedef struct load_keys {
    type_facts *types;
    bool may_code; /* some type is staged early, and so there is a choice before any row task runs */
    pf_buffer note;
    choice_head head;
    const chosen_set *sets; /* in `note`; NULL: that is not read yet */
    const chosen_directory *directories;
    ad_directories all;
    wk_catalogue nodes; /* what was staged early */
    st_snapshot *pinned;
} load_keys;

/* The leader: stages the nodes that directories need, and reads the choice or makes it. */
sluice_status load_keys_choose(load_job *job, st_snapshot *base, sluice_error *err);
/* The leader, once the directories exist: pins the base of the choice if one of them is reused. */
sluice_status load_keys_pin_if_reused(load_job *job, sluice_error *err);

#endif
