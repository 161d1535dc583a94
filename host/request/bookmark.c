/* See host/request/bookmark.h. */
#include "host/request/bookmark.h"
#include "ops/operation.h"
#include "platform/check.h"
#include "store/log/horizon.h"
#include "store/state/manifest.h"
#include <string.h>

#define SEARCHED_MAX 4096u /* generations of a branch, for one commit */

static void add_bookmark(host_bookmark_list *list, const pf_id *id)
{
    if (list->count < HOST_BOOKMARKS_MAX) {
        list->ids[list->count++] = *id;
        return;
    }
    pf_id *oldest = list->ids;
    for (uint32_t i = 1; i < list->count; i++)
        if (pf_id_time_ms(&list->ids[i]) < pf_id_time_ms(oldest))
            oldest = &list->ids[i];
    if (pf_id_time_ms(oldest) < pf_id_time_ms(id))
        *oldest = *id;
}

void host_bookmarks_parse(host_bookmark_list *list, const char *text, size_t length)
{
    for (size_t start = 0, end; start < length; start = end + 1) {
        char word[PF_ID_TEXT] = "";
        pf_id id;
        for (end = start; end < length && !strchr(", \t\n", text[end]);)
            end++;
        if (end - start == sizeof word - 1)
            memcpy(word, text + start, sizeof word - 1);
        if (pf_id_parse(word, &id) && pf_id_has_time(&id))
            add_bookmark(list, &id);
    }
}

void host_bookmarks_format(const pf_id *ids, uint32_t count, char ret_text[HOST_BOOKMARKS_TEXT])
{
    PF_ALWAYS(count > 0 && count <= HOST_BOOKMARKS_MAX);
    for (uint32_t i = 0; i < count; i++, ret_text += PF_ID_TEXT) {
        pf_id_text(&ids[i], ret_text);
        ret_text[PF_ID_TEXT - 1] = i + 1 < count ? ',' : '\0';
    }
}

void host_bookmarks_put(st_json *json, const host_bookmark_list *list)
{
    char text[HOST_BOOKMARKS_TEXT];
    if (!list || list->count == 0)
        return;
    host_bookmarks_format(list->ids, list->count, text);
    op_put_text(json, "bookmarks", text);
}

/* ---- in a runner ---- */

typedef struct commit_search {
    op_call *call;
    host_bookmark_list missing;
} commit_search;

/* Misses are common here, and st_commit_find reads the whole history for one. This reads only what followed the id's
 * time, so it may overlook a commit, which delays a request but never admits one. */
static sluice_status search_log(st_log *log, const pf_id *commit, bool *ret_found, sluice_error *err)
{
    const uint64_t last = st_log_end(log).number;
    uint64_t first = st_log_horizon(log);
    if (first <= last)
        PF_TRY(st_generation_since(log, first, last, pf_id_time_ms(commit) * 1000, &first, err));
    for (uint64_t number = first; number <= last && number - first < SEARCHED_MAX && !*ret_found; number++) {
        st_record record = {0};
        st_generation generation = {0};
        sluice_status status = st_log_read_lineage(log, number, &record, err);
        if (status == SLUICE_OK && st_manifest_mentions(&record, commit))
            status = st_generation_decode(&record, &generation, err);
        for (uint32_t i = 0; status == SLUICE_OK && i < generation.commit_count; i++)
            *ret_found |= pf_id_equal(&generation.commits[i].id, commit);
        st_generation_free(&generation);
        st_record_free(&record);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status search_branch(commit_search *search, uint64_t incarnation, sluice_error *err)
{
    host_bookmark_list *missing = &search->missing;
    st_log *log = NULL;
    PF_TRY(st_graph_log(search->call->graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    for (uint32_t i = missing->count; i-- > 0;) {
        char line[PF_ID_TEXT];
        bool found = false;
        PF_TRY(search_log(log, &missing->ids[i], &found, err));
        if (!found)
            continue;
        pf_id_text(&missing->ids[i], line);
        line[sizeof line - 1] = '\n';
        PF_TRY(pf_output_write(search->call->out, line, sizeof line, err));
        missing->ids[i] = missing->ids[--missing->count];
    }
    return SLUICE_OK;
}

static sluice_status search_other_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    commit_search *search = context;
    if (!name || incarnation == ST_MAIN_INCARNATION || search->missing.count == 0)
        return SLUICE_OK;
    const sluice_status status = search_branch(search, incarnation, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err); /* the branch was deleted meanwhile */
    return SLUICE_OK;
}

static sluice_status find_commits(op_call *call, sluice_error *err)
{
    commit_search search = {.call = call};
    const char *commits = op_text(call, "commits");
    host_bookmarks_parse(&search.missing, commits, strlen(commits));
    PF_TRY(op_open(call, PF_READ, err));
    PF_TRY(search_branch(&search, ST_MAIN_INCARNATION, err));
    return search.missing.count > 0 ? st_ref_list(call->graph, search_other_branch, &search, err) : SLUICE_OK;
}

static const op_field fields[] = {{"commits", 0, OP_TEXT, "IDS", "the commits to find", OP_REQUIRED}, {0}};
const op_def host_find_commits_def = {
    .name = "find_commits", .traits = OP_SHORT, .fields = fields, .run = find_commits};
