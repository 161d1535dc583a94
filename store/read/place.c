/*
 * Resolves a place (snapshot.h, place.h) to a commit.
 *
 * A literal place is "head", a commit id, a generation number (its last commit) or a time (the newest commit that is not
 * later). Nothing is two of these: ids have dashes at fixed positions, numbers are digits only, and times begin with
 * YYYY-MM-DD. No checkpoint may have such a name (st_place_is_plain). Any other text is the name of a checkpoint.
 *
 * ORIGIN~N is N first parents before the origin, which may also be a branch. Names may contain "~", so the longest prefix
 * that is a name wins. A text that is entirely a branch's name is no place: callers that accept branches then try that.
 */
#include "store/read/place.h"
#include "store/format/json.h"
#include "store/graph/graph.h"
#include "store/log/horizon.h"
#include "store/state/lineage.h"
#include "store/value/scalar.h"
#include <stdio.h>
#include <string.h>
#include <strings.h>

/* ---- forms ---- */

/* "2026-01-31" in front, valid or not: people mean times by it. */
static bool begins_like_a_date(const char *text)
{
    static const char form[] = "dddd-dd-dd";
    for (size_t i = 0; form[i]; i++)
        if (form[i] == 'd' ? text[i] < '0' || text[i] > '9' : text[i] != form[i])
            return false;
    return true;
}

/* Rounding down finds the same commit. */
static bool parse_time(const char *text, int64_t *ret_us)
{
    const st_parse parse = st_parse_timestamp(text, strlen(text), ret_us);
    return parse == ST_PARSE_OK || parse == ST_PARSE_INEXACT;
}

bool st_place_is_literal(const char *text)
{
    return strcmp(text, "head") == 0 || pf_id_parse(text, &(pf_id){{0}}) || st_json_text_is_u64(text, &(uint64_t){0}) ||
           parse_time(text, &(int64_t){0});
}

bool st_place_is_plain(const char *text)
{
    return st_place_is_literal(text) || strspn(text, "0123456789") == strlen(text) || begins_like_a_date(text);
}

/* Removes one suffix from the text, and adds it to *steps, which saturates. False if there is none. */
static bool strip_steps(char *text, uint64_t *steps)
{
    char *tilde = strrchr(text, '~');
    uint64_t count = 1;
    if (!tilde || tilde == text || (tilde[1] && !st_json_text_is_u64(tilde + 1, &count)))
        return false;
    *steps = count > UINT64_MAX - *steps ? UINT64_MAX : *steps + count;
    *tilde = '\0';
    return true;
}

static bool copy_place(const char *text, char ret_copy[ST_PLACE_BYTES])
{
    return (size_t)snprintf(ret_copy, ST_PLACE_BYTES, "%s", text) < ST_PLACE_BYTES;
}

bool st_place_is_relative(const char *text, char ret_origin[ST_PLACE_BYTES])
{
    uint64_t steps = 0;
    bool stripped = false;
    if (!copy_place(text, ret_origin))
        return false;
    while (strip_steps(ret_origin, &steps))
        stripped = true;
    return stripped;
}

/* ---- names ---- */

static st_name_filter *name_filter;
static const char *name_patterns;

void st_place_limit_names(st_name_filter *allows, const char *patterns)
{
    name_filter = allows;
    name_patterns = patterns;
}

bool st_place_limits_names(void)
{
    return name_filter != NULL;
}

static sluice_status refuse(sluice_error *err)
{
    pf_hint(err, "give a commit id or generation number of a branch that the token's patterns match");
    pf_details(err, "{\"limited\":true}");
    return SLUICE_PERMISSION;
}

sluice_status st_place_check_name(const char *name, sluice_error *err)
{
    if (!name_filter || name_filter(name_patterns, name))
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_PERMISSION, "the token may not read this branch or checkpoint",
                    "the token may not read the branch or checkpoint \"%.255s\"", name);
    return refuse(err);
}

static sluice_status fail_unknown(const st_control *control, const char *text, bool is_origin, sluice_error *err)
{
    pf_fail_private(err, SLUICE_USAGE, "invalid commit reference", "\"%s\" is not a commit id, generation number, %s",
                    text, is_origin ? "time, checkpoint or branch" : "time or checkpoint");
    pf_hint(err, "`sluice log GRAPH` lists the commits; write a time as 2026-01-31 or 2026-01-31T12:00:00Z");
    st_control_hint_at_checkpoint(control, text, err);
    if (strncasecmp(text, "head", 4) == 0 && strchr("~^", text[4]))
        pf_hint(err, "write head for the newest commit, and head~1 for the one before it");
    return SLUICE_USAGE;
}

/* A checkpoint's name gives a right to its state, but none to the history of its branch. */
static sluice_status check_checkpoint(const st_origin *origin, sluice_error *err)
{
    PF_TRY(st_place_check_name(origin->text, err));
    if (!name_filter || origin->steps == 0)
        return SLUICE_OK;
    pf_fail(err, SLUICE_PERMISSION, "a token that is limited to branches may not count back from a checkpoint");
    return refuse(err);
}

sluice_status st_place_check_history(st_graph *graph, const char *text, sluice_error *err)
{
    st_origin origin;
    if (!name_filter || !text)
        return SLUICE_OK;
    PF_TRY(st_place_find_origin(graph, text, &origin, err));
    origin.steps++;
    return origin.kind == ST_ORIGIN_CHECKPOINT ? check_checkpoint(&origin, err) : SLUICE_OK;
}

/* Completes an origin whose text is that of a literal place, a checkpoint or a branch. */
static sluice_status identify_origin(st_graph *graph, const st_control *control, st_origin *origin, bool *ret_found,
                                     sluice_error *err)
{
    const st_checkpoint *checkpoint = st_control_find_checkpoint(control, origin->text);
    *ret_found = true;
    if (st_place_is_literal(origin->text))
        return SLUICE_OK;
    if (checkpoint) {
        origin->kind = ST_ORIGIN_CHECKPOINT;
        origin->commit = (st_reach){checkpoint->incarnation, checkpoint->generation, checkpoint->index};
        return check_checkpoint(origin, err);
    }
    *ret_found = false;
    if (!st_branch_name_is_valid(origin->text, strlen(origin->text)))
        return SLUICE_OK;
    const sluice_status status = st_ref_read(graph, origin->text, &origin->commit.incarnation, err);
    if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    *ret_found = true;
    origin->kind = ST_ORIGIN_BRANCH;
    return st_place_check_name(origin->text, err);
}

static sluice_status search_origin(st_graph *graph, const st_control *control, const char *text, st_origin *origin,
                                   sluice_error *err)
{
    bool found = false;
    if (!copy_place(text, origin->text))
        return fail_unknown(control, text, false, err);
    do
        PF_TRY(identify_origin(graph, control, origin, &found, err));
    while (!found && strip_steps(origin->text, &origin->steps));
    const bool has_suffix = strcmp(origin->text, text) != 0;
    if (!found || (origin->kind == ST_ORIGIN_BRANCH && !has_suffix))
        return fail_unknown(control, origin->text, has_suffix, err);
    return SLUICE_OK;
}

sluice_status st_place_find_origin(st_graph *graph, const char *text, st_origin *ret_origin, sluice_error *err)
{
    st_control control = {0};
    *ret_origin = (st_origin){.kind = ST_ORIGIN_LITERAL};
    PF_TRY(st_control_read(graph, &control, err));
    const sluice_status status = search_origin(graph, &control, text, ret_origin, err);
    st_control_free(&control);
    return status;
}

/* ---- commits ---- */

/* The number of commits of a generation that belong to the log's lineage. */
static sluice_status count_commits(st_graph *graph, st_log *log, uint64_t number, uint32_t *ret_count,
                                   sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    uint32_t last = ST_INDEX_LAST;
    PF_TRY(st_lineage_log(graph, log, number, &log, &last, err));
    const sluice_status status = st_generation_read(log, number, &record, &generation, err);
    *ret_count = last < generation.commit_count ? last + 1 : generation.commit_count;
    st_generation_free(&generation);
    st_record_free(&record);
    if (status == SLUICE_NOT_FOUND && (number < st_log_first(log) || st_log_known_until(log, number) != number))
        return st_fail_collected(st_log_incarnation(log), number, err);
    return status;
}

sluice_status st_place_step_back(st_graph *graph, st_log *log, uint64_t steps, uint64_t *generation, uint32_t *index,
                                 sluice_error *err)
{
    uint64_t passed = 0; /* commits, with the origin */
    for (uint64_t number = *generation; number > 0; number--) {
        uint32_t count = 0;
        PF_TRY(count_commits(graph, log, number, &count, err));
        if (number == *generation && *index < count)
            count = *index + 1;
        if (steps - passed < count) {
            *generation = number;
            *index = count - 1 - (uint32_t)(steps - passed);
            return SLUICE_OK;
        }
        passed += count;
    }
    pf_fail(err, SLUICE_NOT_FOUND, "cannot go back %llu commit%s: the first commit is %llu back",
            (unsigned long long)steps, steps == 1 ? "" : "s", (unsigned long long)(passed - 1));
    pf_hint(err, "`sluice log GRAPH` lists the commits");
    return SLUICE_NOT_FOUND;
}

sluice_status st_place_summarize(st_graph *graph, st_log *log, const st_reach *place, st_commit_summary *ret_summary,
                                 sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    uint32_t last = ST_INDEX_LAST;
    *ret_summary = (st_commit_summary){0};
    PF_TRY(st_lineage_log(graph, log, place->generation, &log, &last, err));
    const sluice_status status = st_generation_read(log, place->generation, &record, &generation, err);
    if (status == SLUICE_OK && generation.commit_count > 0) {
        if (last >= generation.commit_count)
            last = generation.commit_count - 1;
        const st_commit *commit = &generation.commits[place->index < last ? place->index : last];
        ret_summary->id = commit->id;
        memcpy(ret_summary->kind, commit->kind, sizeof ret_summary->kind);
        ret_summary->has_changed_rows = commit->inserted + commit->updated + commit->deleted > 0;
        ret_summary->is_maintenance = strcmp(commit->kind, "optimize") == 0 || strcmp(commit->kind, "index") == 0;
    }
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

sluice_status st_place_skip_maintenance(st_graph *graph, st_log *log, st_reach *place, sluice_error *err)
{
    st_commit_summary commit;
    PF_TRY(st_place_summarize(graph, log, place, &commit, err));
    while (commit.is_maintenance) {
        PF_TRY(st_place_step_back(graph, log, 1, &place->generation, &place->index, err));
        PF_TRY(st_place_summarize(graph, log, place, &commit, err));
    }
    return SLUICE_OK;
}

static sluice_status find_literal(st_graph *graph, st_log *log, const char *text, uint64_t *ret_generation,
                                  uint32_t *ret_index, sluice_error *err)
{
    pf_id commit;
    int64_t time_us = 0;
    if (pf_id_parse(text, &commit))
        return st_commit_find(graph, log, &commit, ret_generation, ret_index, err);
    if (st_json_text_is_u64(text, ret_generation))
        return *ret_generation > 0 ? SLUICE_OK : pf_fail(err, SLUICE_NOT_FOUND, "there is no generation 0");
    if (parse_time(text, &time_us))
        return st_commit_find_time(graph, log, time_us, ret_generation, ret_index, err);
    *ret_generation = st_log_end(log).number;
    return SLUICE_OK;
}

sluice_status st_place_find(st_graph *graph, st_log **log, const char *text, uint64_t *ret_generation,
                            uint32_t *ret_index, sluice_error *err)
{
    st_origin origin;
    *ret_index = ST_INDEX_LAST;
    if (st_place_is_literal(text))
        return find_literal(graph, *log, text, ret_generation, ret_index, err);
    PF_TRY(st_place_find_origin(graph, text, &origin, err));
    if (origin.kind != ST_ORIGIN_LITERAL) {
        PF_TRY(st_graph_log(graph, origin.commit.incarnation, log, err));
        PF_TRY(st_log_refresh(*log, err));
    }
    if (origin.kind == ST_ORIGIN_CHECKPOINT) {
        *ret_generation = origin.commit.generation;
        *ret_index = origin.commit.index;
    } else {
        const char *literal = origin.kind == ST_ORIGIN_BRANCH ? "head" : origin.text;
        PF_TRY(find_literal(graph, *log, literal, ret_generation, ret_index, err));
    }
    if (origin.steps == 0 || *ret_generation > st_log_end(*log).number) /* the caller reports that it is missing */
        return SLUICE_OK;
    return st_place_step_back(graph, *log, origin.steps, ret_generation, ret_index, err);
}
