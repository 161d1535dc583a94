/*
 * See store/graph/ref_check.h. A generation of control/ adds at most one receipt and holds the newest
 * ST_CONTROL_RECEIPTS_MAX, so the current state and every generation at a multiple of that number hold all of them.
 * Those generations are read newest first, only as far as a search needs, and their receipts stay with the handle.
 * If gc has restarted the log, the search ends in the opening record of that restart.
 * A command for one branch asks the receipt index first. Without it, it searches once or twice; those searches decode
 * only generations whose text can match.
 */
#include "store/graph/ref_check.h"
#include "store/graph/internal.h"

#include "platform/array.h"
#include "platform/bytes.h"
#include "platform/check.h"
#include "platform/join.h"
#include "store/log/horizon.h"
#include <inttypes.h>

#define STRIDE       ST_CONTROL_RECEIPTS_MAX
#define FEW_SEARCHES 2u
#define KIND_DELETE  "branch-delete"
#define KIND_OTHER   "checkpoint-" /* these receipts mention a branch's incarnation, but not its name */

static bool is_damage(sluice_status status)
{
    return status == SLUICE_CORRUPT || status == SLUICE_NOT_FOUND || status == SLUICE_UNSUPPORTED_FORMAT;
}

bool st_receipt_is_of_branch(const st_control_receipt *receipt)
{
    return strncmp(receipt->kind, KIND_OTHER, strlen(KIND_OTHER)) != 0;
}

/* `name` may be NULL. */
static bool mentions(const st_control_receipt *receipt, const pf_sha256 *name, uint64_t incarnation)
{
    return (receipt->incarnation == incarnation || (name && pf_sha256_equal(&receipt->ref, name))) &&
           st_receipt_is_of_branch(receipt);
}

static uint64_t key_of(const pf_sha256 *name)
{
    return pf_get_u64(name->bytes);
}

static sluice_status keep_older(struct st_old_receipts *old, const st_control *control, sluice_error *err)
{
    for (uint32_t i = control->receipt_count; i-- > 0;) {
        const st_control_receipt *receipt = &control->receipts[i];
        if (!st_receipt_is_of_branch(receipt))
            continue;
        PF_TRY(PF_ARRAY_PUSH(old, err, *receipt));
        PF_TRY(pf_number_map_add(&old->by_incarnation, receipt->incarnation, old->count - 1, err));
        PF_TRY(pf_number_map_add(&old->by_name, key_of(&receipt->ref), old->count - 1, err));
    }
    return SLUICE_OK;
}

/* False only if no receipt of the record mentions either. */
static bool may_mention(const st_record *record, const pf_sha256 *name, uint64_t incarnation)
{
    char text[PF_SHA256_TEXT];
    (void)PF_JOIN(text, sizeof text, "\"incarnation\":\"", PF_DECIMAL(incarnation), "\"");
    if (memmem(record->manifest, record->manifest_length, text, strlen(text)))
        return true;
    if (name)
        pf_sha256_text(name, text);
    return name && memmem(record->manifest, record->manifest_length, text, strlen(text));
}

sluice_status st_receipts_before_restart(st_graph *graph, st_control_receipt **ret_receipts, uint32_t *ret_count,
                                         sluice_error *err)
{
    st_record opening = {0};
    st_control_notes notes = {0};
    st_control control = {0};
    sluice_status status;
    PF_GOTO(status, done, st_log_read_first_opening(graph->control, &opening, err));
    PF_GOTO(status, done, st_control_notes_decode(&opening, &notes, err));
    PF_GOTO(status, done, st_control_decode(opening.manifest, opening.manifest_length, &control, err));
    PF_GOTO(status, done, PF_RESIZE(notes.carried, (size_t)notes.carried_count + control.receipt_count + 1, err));
    for (uint32_t i = 0; i < control.receipt_count; i++)
        notes.carried[notes.carried_count++] = control.receipts[i];
done:
    *ret_receipts = notes.carried;
    *ret_count = notes.carried_count;
    st_control_free(&control);
    st_record_free(&opening);
    return status;
}

static sluice_status read_older(st_graph *graph, const pf_sha256 *name, uint64_t incarnation, sluice_error *err)
{
    struct st_old_receipts *old = &graph->old_receipts;
    st_record record = {0};
    st_control control = {0};
    sluice_status status;
    if (old->next < st_log_first(graph->control)) {
        PF_GOTO(status, done, st_receipts_before_restart(graph, &control.receipts, &control.receipt_count, err));
        PF_GOTO(status, done, keep_older(old, &control, err));
        old->next = 0;
        goto done;
    }
    PF_GOTO(status, done, st_log_read(graph->control, old->next, &record, err));
    if (old->searches > FEW_SEARCHES || may_mention(&record, name, incarnation)) {
        PF_GOTO(status, done, st_control_decode(record.manifest, record.manifest_length, &control, err));
        PF_GOTO(status, done, keep_older(old, &control, err));
    } else {
        old->has_gaps = true;
    }
    old->next -= STRIDE;
done:
    st_control_free(&control);
    st_record_free(&record);
    return status;
}

static const st_control_receipt *find_older(const struct st_old_receipts *old, const pf_sha256 *name,
                                            uint64_t incarnation)
{
    size_t at = pf_number_map_find(&old->by_incarnation, incarnation);
    size_t named = name ? pf_number_map_find(&old->by_name, key_of(name)) : PF_NO_POSITION;
    /* The first is the one, unless two names share a key. */
    for (at = named < at ? named : at; at < old->count; at++)
        if (mentions(&old->items[at], name, incarnation))
            return &old->items[at];
    return NULL;
}

/* Forgets the old receipts unless this search can continue from them. */
static void begin_search(st_graph *graph)
{
    struct st_old_receipts *old = &graph->old_receipts;
    const uint64_t newest = graph->now_at / STRIDE * STRIDE;
    if (newest > 0 && old->newest == newest && old->first == st_log_first(graph->control) && !old->has_gaps)
        return;
    old->newest = old->next = newest;
    old->first = st_log_first(graph->control);
    old->count = 0;
    old->has_gaps = false;
    pf_number_map_clear(&old->by_incarnation);
    pf_number_map_clear(&old->by_name);
}

static sluice_status note_directory(void *directories, uint64_t incarnation, sluice_error *err)
{
    return pf_number_map_add(directories, incarnation, 0, err);
}

static const st_control_receipt *find_recent(const st_control *control, const pf_sha256 *name, uint64_t incarnation)
{
    for (uint32_t i = control->receipt_count; i-- > 0;)
        if (mentions(&control->receipts[i], name, incarnation))
            return &control->receipts[i];
    return NULL;
}

sluice_status st_receipts_to_carry(st_graph *graph, st_control_receipt **ret_receipts, uint32_t *ret_count,
                                   sluice_error *err)
{
    struct st_old_receipts *old = &graph->old_receipts;
    pf_number_map directories = {0};
    *ret_receipts = NULL;
    *ret_count = 0;
    if (graph->now.receipt_count < STRIDE)
        return SLUICE_OK;
    begin_search(graph);
    old->searches += FEW_SEARCHES + 1;
    while (old->next > 0)
        PF_TRY(read_older(graph, NULL, 0, err));
    PF_ALWAYS(!old->has_gaps);
    PF_TRY(PF_NEW(*ret_receipts, old->count + 1, err));
    const sluice_status status = st_branch_list(graph, note_directory, &directories, err);
    for (size_t i = old->count; i-- > 0;) {
        const uint64_t incarnation = old->items[i].incarnation;
        if (pf_number_map_find(&directories, incarnation) != PF_NO_POSITION &&
            pf_number_map_find(&old->by_incarnation, incarnation) == i && !find_recent(&graph->now, NULL, incarnation))
            (*ret_receipts)[(*ret_count)++] = old->items[i];
    }
    pf_number_map_free(&directories);
    return status;
}

static sluice_status search(st_graph *graph, const pf_sha256 *name, uint64_t incarnation, st_ref_evidence evidence,
                            const st_control_receipt **ret_receipt, sluice_error *err)
{
    struct st_old_receipts *old = &graph->old_receipts;
    PF_TRY(st_control_refresh(graph, err));
    *ret_receipt = find_recent(&graph->now, name, incarnation);
    if (*ret_receipt || graph->now.receipt_count < STRIDE)
        return SLUICE_OK;
    uint64_t newest = graph->now_at / STRIDE * STRIDE;
    /* The index is scanned, so a handle that has all receipts in its hash tables is better off without it. */
    const bool has_all = old->newest == newest && old->next == 0 && !old->has_gaps;
    if (evidence == ST_REF_BY_INDEX && !has_all && st_receipt_index_confirms(graph, newest, name, incarnation))
        return SLUICE_OK;
    begin_search(graph);
    old->searches++;
    while (!(*ret_receipt = find_older(old, name, incarnation)) && old->next > 0)
        PF_TRY(read_older(graph, name, incarnation, err));
    return SLUICE_OK;
}

/* The newest receipt that mentions either, valid until the next search; NULL if none can be read, or if the index
 * confirms that it has both. */
static sluice_status find_receipt(st_graph *graph, const pf_sha256 *name, uint64_t incarnation,
                                  st_ref_evidence evidence, const st_control_receipt **ret_receipt, sluice_error *err)
{
    PF_ERROR(cause);
    *ret_receipt = NULL;
    sluice_status status = search(graph, name, incarnation, evidence, ret_receipt, &cause);
    if (status == SLUICE_OK || is_damage(status) || graph->damaged)
        return SLUICE_OK;
    if (err)
        *err = cause;
    return status;
}

sluice_status st_ref_agrees(st_graph *graph, const char *name, uint64_t incarnation, st_ref_evidence evidence,
                            bool *ret_agrees, sluice_error *err)
{
    const st_control_receipt *receipt = NULL;
    bool is_main = strcmp(name, ST_MAIN_BRANCH) == 0;
    *ret_agrees = is_main == (incarnation == ST_MAIN_INCARNATION);
    if (is_main || !*ret_agrees)
        return SLUICE_OK;
    const pf_sha256 digest = pf_sha256_of(name, strlen(name));
    PF_TRY(find_receipt(graph, &digest, incarnation, evidence, &receipt, err));
    bool too_old = graph->damaged && incarnation >= graph->now.next_incarnation; /* salvage may read an older state */
    *ret_agrees =
        !receipt || too_old || (receipt->incarnation == incarnation && pf_sha256_equal(&receipt->ref, &digest));
    return SLUICE_OK;
}

void st_ref_hint_at_repair(st_graph *graph, const char *file_name, sluice_error *err)
{
    const pf_sha256 of_main = pf_sha256_of(ST_MAIN_BRANCH, strlen(ST_MAIN_BRANCH));
    const st_control_receipt *receipt = NULL;
    char text[PF_SHA256_TEXT] = {0};
    pf_sha256 digest;
    memcpy(text, file_name, PF_SHA256_TEXT - 1);
    PF_ALWAYS(pf_sha256_parse(text, &digest));
    bool is_main = pf_sha256_equal(&digest, &of_main);
    if (is_main || (find_receipt(graph, &digest, UINT64_MAX, ST_REF_BY_LOG, &receipt, NULL) == SLUICE_OK && receipt))
        pf_hint(err,
                "restore it from a backup, or write this line to it%s: "
                "{\"format\":\"sluice-ref/1\",\"name\":\"%s\",\"incarnation\":\"%" PRIu64 "\"}",
                is_main ? "" : ", with the branch's NAME", is_main ? ST_MAIN_BRANCH : "NAME",
                is_main ? (uint64_t)ST_MAIN_INCARNATION : receipt->incarnation);
    else
        pf_hint(err, ST_REF_REPAIR_HINT);
}

/* A creator that died before it made the ref leaves a receipt too, but no later generation. */
static sluice_status was_written(st_graph *graph, uint64_t incarnation, uint64_t created_at, bool *ret_written,
                                 sluice_error *err)
{
    char folder[64];
    st_log *log = NULL;
    sluice_error cause = {0};
    st_branch_folder(incarnation, folder);
    sluice_status status = st_log_open(graph->volume, folder, incarnation, PF_READ, &log, &cause);
    *ret_written = status == SLUICE_OK && st_log_end(log).number > created_at;
    st_log_close(log);
    if (status == SLUICE_OK || is_damage(status) || status == SLUICE_FENCED) /* unfinished, or being collected */
        return SLUICE_OK;
    if (err)
        *err = cause;
    return status;
}

static sluice_status find_creation(st_graph *graph, uint64_t incarnation, st_control_receipt *ret_creation,
                                   bool *ret_found, sluice_error *err)
{
    const st_control_receipt *receipt = NULL;
    PF_TRY(find_receipt(graph, NULL, incarnation, ST_REF_BY_LOG, &receipt, err));
    *ret_found = receipt && strcmp(receipt->kind, KIND_DELETE) != 0;
    if (*ret_found)
        *ret_creation = *receipt;
    return SLUICE_OK;
}

/* The order excludes races: a write proves that the ref has existed, and a deletion's receipt precedes its removal. */
sluice_status st_branch_check_ref(st_graph *graph, uint64_t incarnation, sluice_error *err)
{
    st_control_receipt creation = {.ref = pf_sha256_of(ST_MAIN_BRANCH, strlen(ST_MAIN_BRANCH))};
    char digest[PF_SHA256_TEXT], file_name[80];
    bool is_main = incarnation == ST_MAIN_INCARNATION, lost = !graph->cut, named = false;
    if (lost && !is_main)
        PF_TRY(find_creation(graph, incarnation, &creation, &lost, err));
    if (lost)
        PF_TRY(was_written(graph, incarnation, creation.generation, &lost, err));
    if (!lost)
        return SLUICE_OK;
    pf_sha256_text(&creation.ref, digest);
    (void)PF_JOIN(file_name, sizeof file_name, digest, ".json");
    PF_TRY(st_ref_file_holds(graph, file_name, incarnation, &named, err));
    if (!named && !is_main)
        PF_TRY(find_creation(graph, incarnation, &creation, &lost, err));
    if (named || !lost)
        return SLUICE_OK;
    pf_fail(err, SLUICE_CORRUPT, "refs/%s is missing or damaged: branches/%" PRIu64 " was never deleted", file_name,
            incarnation);
    pf_hint(err, ST_REF_REPAIR_HINT);
    return SLUICE_CORRUPT;
}
