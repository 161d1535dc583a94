/* See host/runner/quota.h. */
#include "host/runner/quota.h"
#include "adapters/load/load.h"
#include "coord/files/hold.h"
#include "host/disk/bucket.h"
#include "host/runner/overdraft.h"
#include "ops/admin/hosted_gc.h"
#include "ops/admin/space_holders.h"
#include "ops/operation.h"
#include "ops/table.h"
#include "ops/write/inputs.h"
#include "platform/sabotage.h"
#include "platform/volume/allowance.h"
#include "platform/volume/disk_usage.h"
#include <string.h>

#define VALID_NS     INT64_C(1000000000)
#define VALID_FACTOR 100                   /* measuring takes at most one part in so many of a runner's time */
#define SMALL_BYTES  (UINT64_C(256) << 10) /* of new files, for a replacement that frees space */
#define FEW_FILES    512u
#define RECORD_NODES 65536u
#define LARGE_PART   8u /* of the quota, from which a hint names what holds it */

#define NO_ROOM_HINT  "expiring history cannot make enough room: "
#define OPERATOR_HINT "ask the host's operator for a larger \"quota\""

static const char *const staged[] = {"tables/", "attempts/", "derived/", NULL};
static uint64_t admitted_at;             /* the disk use when this process last admitted a job */
static uint64_t grown_from = UINT64_MAX; /* the least such use in the current job; UINT64_MAX if it writes nothing */

static bool has_many_files(const char *path)
{
    uint64_t budget = FEW_FILES;
    pf_usage_walk *walk = pf_usage_open(path);
    const bool has = walk && !pf_usage_step(walk, &budget);
    (void)pf_usage_close(walk);
    return has;
}

static uint64_t choose_ceiling(uint64_t used, uint64_t quota)
{
    return 2 * (used > quota ? used : quota);
}

/* A recent count is trusted unless it would refuse the write: by small writes, and by others where measuring would make
 * each slower than the last. */
static uint64_t measure(host_account *account, uint64_t quota, const op_call *call)
{
    uint64_t used = account->disk.used;
    int64_t began = pf_monotonic_ns();
    if (account->quota == quota && used < quota && began < account->valid_until_ns && !pf_allowance_is_scheduled() &&
        (call->executor || has_many_files(call->path)))
        return used;
    used = pf_disk_recount(&account->disk, call->path, quota);
    account->valid_until_ns = began + VALID_NS + (pf_monotonic_ns() - began) * VALID_FACTOR;
    if (account->quota != quota) {
        account->ceiling = account->replace_ceiling = choose_ceiling(used, quota);
        account->overdrafts.is_immediate = false;
        account->quota = quota;
    }
    return used;
}

static bool is_delete(const char *line, size_t length)
{
    st_tree *tree = NULL;
    const char *problem = NULL, *op = NULL;
    uint64_t number = 0;
    while (length > 0 && (line[length - 1] == ' ' || line[length - 1] == '\t' || line[length - 1] == '\r'))
        length--;
    if (length == 0)
        return true;
    if (st_tree_parse(line, length, RECORD_NODES, &tree, &problem, &number, NULL) == SLUICE_OK)
        op = op_member_text(st_tree_root(tree), "op");
    bool deletes = op && (strcmp(op, "delete") == 0 || strcmp(op, "assert") == 0);
    st_tree_free(tree);
    return deletes;
}

static bool only_deletes(const op_value *text)
{
    for (size_t at = 0; at < text->number;) {
        const char *line = text->text + at, *end = memchr(line, '\n', text->number - at);
        size_t length = end ? (size_t)(end - line) : text->number - at;
        if (!is_delete(line, length))
            return false;
        at += length + 1;
    }
    return true;
}

static bool is_load(const op_def *op)
{
    return op == &op_load_def || op == &op_import_def || op == &op_parts_stage_def || op == &op_parts_commit_def;
}

static bool may_add_data(const op_def *op)
{
    return op->traits & OP_COMMITS || is_load(op) || op == &op_branch_create_def || op == &op_checkpoint_create_def;
}

static bool frees_space(const op_call *call)
{
    if (call->op == &op_mutate_def)
        return op_given(call, "text") && only_deletes(op_arg(call, "text"));
    return call->op == &op_optimize_def || (is_load(call->op) && op_load_mode(call) == CO_LOAD_DELETE);
}

static bool may_replace_by_less(const op_call *call)
{
    if (!is_load(call->op))
        return call->op == &op_schema_apply_def || call->op == &op_revert_def || call->op == &op_undo_def;
    if (call->op == &op_parts_stage_def && op_number(call, "part") > 0) /* a load gets the extra space only once */
        return false;
    return op_load_mode(call) == CO_LOAD_OVERWRITE || op_load_mode(call) == CO_LOAD_SYNC;
}

sluice_status host_quota_admit(const co_host_task *task, op_call *call, bool frees, pf_buffer *storage,
                               sluice_error *err)
{
    const op_def *op = call->op;
    host_account *account = task->account;
    const uint64_t quota = task->quota;
    if (quota == 0 || !may_add_data(op))
        return SLUICE_OK;
    uint64_t used = measure(account, quota, call);
    admitted_at = used;
    if (used < grown_from)
        grown_from = used;
    pf_allowance allowance = {.count = &account->disk,
                              .limit = quota,
                              .quota = quota,
                              .folder = call->path,
                              .limited = staged,
                              .is_scheduled = pf_allowance_is_scheduled(),
                              .fits_quota = pf_allowance_fits_quota()};
    if (op == &op_mutate_def && used + SMALL_BYTES >= quota)
        PF_TRY(op_read_content(call, op_text(call, "file"), OP_CONTENT_MAX, storage, err));
    if (frees || frees_space(call))
        allowance.limit = account->ceiling;
    else if (may_replace_by_less(call) && used + SMALL_BYTES > quota && used < account->replace_ceiling)
        allowance.limit = used + SMALL_BYTES;
    uint64_t overdrawn = quota + host_overdraft_find(task);
    if (overdrawn > account->replace_ceiling)
        overdrawn = account->replace_ceiling;
    if (allowance.limit < overdrawn)
        allowance.limit = overdrawn;
    /* A part fails at its first file instead. Only its load knows whether the operation id has committed before. */
    bool admitted = used < allowance.limit || op == &op_parts_stage_def;
    if (op == &op_optimize_def) /* it holds the old files, the new ones and its sorted runs at once */
        allowance.limit *= 2;
    if (!PF_SABOTAGE(quota_checked_only_at_start))
        pf_allowance_set(&allowance);
    if (admitted)
        return SLUICE_OK;
    pf_fail(err, SLUICE_QUOTA, "the graph uses %llu bytes of disk, but its quota is %llu", (unsigned long long)used,
            (unsigned long long)quota);
    pf_hint(err, PF_QUOTA_HINT);
    return SLUICE_QUOTA;
}

void host_quota_note_result(const co_host_task *task, const op_call *call, sluice_status status)
{
    const bool has_committed = call->receipt.committed && !call->receipt.repeated;
    const uint64_t from = grown_from;

    grown_from = UINT64_MAX;
    if (task->quota == 0 || task->is_scheduled)
        return;
    /* A statement of a transaction, or a part of a load, writes files that a later job commits. */
    const uint64_t used = task->account->disk.used;
    if ((has_committed || status == SLUICE_OK) && used > from)
        task->account->overdrafts.written += used - from;
    if (has_committed && may_add_data(call->op) && call->op != &op_optimize_def)
        host_overdraft_note_commit(task, call);
}

/* History must not raise the ceiling, or a tenant could raise it without limit. */
sluice_status host_quota_review(host_account *account, const op_call *call, sluice_error *err)
{
    bool has_reader = false;
    if (account->quota == 0 || call->op != &op_gc_def || op_number(call, "keep") != 1 || op_given(call, "older-than") ||
        op_given(call, "dry-run") || op_number(call, "if-frees") > 1)
        return SLUICE_OK;
    const sluice_status status = op_find_reader(call, &has_reader, err);
    if (status == SLUICE_OK && !has_reader)
        account->ceiling = choose_ceiling(pf_allowance_measure(call->path), account->quota);
    return status;
}

void host_quota_recount(const co_host_task *task, const op_call *call)
{
    (void)pf_disk_recount(&task->account->disk, call->path, task->quota);
}

static sluice_status count_load(void *count, const pf_id *attempt, int64_t expires_us, sluice_error *err)
{
    (void)attempt, (void)expires_us, (void)err;
    ++*(uint32_t *)count;
    return SLUICE_OK;
}

static void hint_at_parts(const op_call *call, sluice_error *err)
{
    static const char hint[] = "another distributed load is open, and its staged parts count until it ends or expires. "
                               "Otherwise " PF_QUOTA_HINT;
    static_assert(sizeof hint <= sizeof err->hint, "the hint is not truncated");
    const uint32_t own = call->op == &op_parts_stage_def || call->op == &op_parts_commit_def;
    pf_volume *volume = NULL;
    uint32_t loads = 0;

    if (host_attempts_open(call->path, &volume, NULL) == SLUICE_OK)
        (void)co_holds_list(volume, count_load, &loads, NULL); /* after a failure, the general advice remains */
    pf_volume_close(volume);
    if (loads > own)
        pf_hint(err, "%s", hint);
}

/* Names only the remedies that would free a good part of the quota. */
static void hint_at_holders(const op_call *call, const op_space_holders *found, uint64_t quota, sluice_error *err)
{
    const uint64_t much = quota / LARGE_PART;
    const bool has_history = found->log_bytes + found->other_bytes >= much;
    const char *job = "", *rows = "", *checkpoints = "", *branches = "", *readers = "";

    if (found->job_bytes + found->table_bytes + found->log_bytes + found->other_bytes < quota - much ||
        found->job_bytes >= much)
        job = is_load(call->op) ? "load less at a time, since a load stages its input uncompressed, and an upsert or a "
                                  "sync then writes the changed rows too; or "
                                : "write less at a time; or ";
    if (found->table_bytes >= much)
        rows = "delete rows; or ";
    if (has_history && found->checkpoints > 0)
        checkpoints = "delete checkpoints, which keep their logs and rows; or ";
    if (has_history && found->other_branches > 0)
        branches = "delete branches; or ";
    if (has_history && found->readers > 0)
        readers = "try again when the open transactions, reads and backups have ended; or ";
    pf_hint(err, NO_ROOM_HINT "%s%s%s%s%s" OPERATOR_HINT, job, readers, checkpoints, branches, rows);
}

void host_quota_explain(const co_host_task *task, const op_call *call, sluice_error *err)
{
    const uint64_t refused_at = task->account->disk.used;
    const uint64_t began_at = task->is_last_attempt ? admitted_at : UINT64_MAX; /* else other writes have added too */
    op_space_holders found;
    /* The sizes and counts cover all branches. If they cannot be read, the refusal is still the error to report. */
    const bool is_known =
        call->hosting->reads_all && op_find_space_holders(call, began_at, refused_at, &found, NULL) == SLUICE_OK;

    if (is_known)
        op_name_space_holders(&found, err);
    if (task->is_last_attempt && task->limited_token != 0)
        pf_hint(err,
                NO_ROOM_HINT "only that of the branches that this token may write can expire for it. Write less at "
                             "a time; or delete rows or branches; or " OPERATOR_HINT);
    else if (task->is_last_attempt && is_known)
        hint_at_holders(call, &found, task->quota, err);
    else if (task->is_last_attempt)
        pf_hint(err, NO_ROOM_HINT "write less at a time; or delete rows, branches or checkpoints; or " OPERATOR_HINT);
    else if (call->hosting->fits_quota)
        pf_hint(err, "the host now looks for room, so try again shortly. If the write keeps failing, delete "
                     "the rows, branches and checkpoints that you do not need, or ask the host's operator for a larger "
                     "\"quota\"");
    hint_at_parts(call, err);
}
