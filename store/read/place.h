/*
 * Relative places, such as head~2, and the names that a place may use. snapshot.h declares the resolver itself.
 */
#ifndef STORE_READ_PLACE_H
#define STORE_READ_PLACE_H

#include "store/read/snapshot.h"

#define ST_PLACE_BYTES 256 /* the longest name, and its zero byte */

/* Does the text have the form ORIGIN~N? A missing N is 1, and several suffixes add up. The origin is what remains without
 * all of them. A checkpoint or branch may still have such a text, or a part of it, as its name. */
bool st_place_is_relative(const char *text, char ret_origin[ST_PLACE_BYTES]);
/* Is it head, a commit id, a generation number or a valid time, so that it is never looked up by name? */
bool st_place_is_literal(const char *text);

typedef enum st_origin_kind { ST_ORIGIN_LITERAL, ST_ORIGIN_CHECKPOINT, ST_ORIGIN_BRANCH } st_origin_kind;

typedef struct st_origin { /* what a place counts back from */
    st_origin_kind kind;
    char text[ST_PLACE_BYTES];
    uint64_t steps;
    st_reach commit; /* of a checkpoint; of a branch, only its incarnation */
} st_origin;

/* USAGE if the text is no place. */
sluice_status st_place_find_origin(st_graph *graph, const char *text, st_origin *ret_origin, sluice_error *err);
/* Moves a commit of the log's lineage to its first parent, `steps` times. *index may be ST_INDEX_LAST.
 * NOT_FOUND before the first commit, or if gc has dropped the metadata of a commit on the way. */
sluice_status st_place_step_back(st_graph *graph, st_log *log, uint64_t steps, uint64_t *generation, uint32_t *index,
                                 sluice_error *err);

typedef struct st_commit_summary {
    pf_id id;
    char kind[sizeof((st_commit){0}).kind];
    bool has_changed_rows;
    bool is_maintenance; /* a host makes commits of this kind by itself, between those of its users */
} st_commit_summary;
/* Describes a commit of the log's lineage. The place's incarnation is not read, and its index may be ST_INDEX_LAST. */
sluice_status st_place_summarize(st_graph *graph, st_log *log, const st_reach *place, st_commit_summary *ret_summary,
                                 sluice_error *err);
/* Moves such a place back to the newest commit that is not maintenance, which may be the one that it names. */
sluice_status st_place_skip_maintenance(st_graph *graph, st_log *log, st_reach *place, sluice_error *err);

/* Limits the branches and checkpoints that places may name, in a process that works for one user at a time. The patterns
 * are borrowed until the next call. A NULL function lifts the limit. */
typedef bool st_name_filter(const char *patterns, const char *name);
void st_place_limit_names(st_name_filter *allows, const char *patterns);
bool st_place_limits_names(void); /* is such a limit set? */
/* PERMISSION if that limit excludes the name. */
sluice_status st_place_check_name(const char *name, sluice_error *err);
/* PERMISSION if that limit forbids reading the commits before a place (NULL: the head), as it does for a checkpoint. */
sluice_status st_place_check_history(st_graph *graph, const char *text, sluice_error *err);

#endif
