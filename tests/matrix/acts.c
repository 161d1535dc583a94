/* What is done to graphs in the recovery matrix (acts.h). */
#include "acts.h"
#include "coord/gc/gc.h"
#include "store/state/init.h"

#include "adapters/mutate/mutate.h"
#include "calls.h"
#include "coord/backup/backup.h"
#include "coord/base/epoch.h"
#include "coord/control/checkpoint.h"
#include "coord/recovery/quarantine.h"
#include "coord/recovery/recover.h"
#include "lib/handle.h"
#include "locks/claim.h"
#include "tests/support/aftermath.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FIRST_TABLE 64u /* of the graph: P */

/* ---- rows of the table ---- */

static pf_sim_disk *disk_in_use;

/* The linker puts this in the place of co_graph_open, for a writer that opens its graph once more by its path. */
sluice_status open_simulated(const char *path, pf_access access, const co_registry *registry, st_graph **ret_graph,
                             sluice_error *err) __asm__("__wrap_co_graph_open");
sluice_status open_simulated(const char *path, pf_access access, const co_registry *registry, st_graph **ret_graph,
                             sluice_error *err)
{
    pf_volume *volume = NULL;
    assert_string_equal(path, "G");
    assert_int_equal(access, PF_READ); /* faults are injected only into the writer's own handle */
    PF_TRY(pf_sim_actor(disk_in_use, "g", &volume, err));
    return co_graph_open_on(volume, access, registry, ret_graph, err);
}

static void forget_handle(void *handle)
{
    lib_idle_remove(handle);
}

static sluice_status run_words(load_fixture *f, st_graph *graph, matrix_words words, const pf_id *operation,
                               sluice_error *err)
{
    char path[] = "G", id[PF_ID_TEXT];
    sluice_graph handle = {.graph = graph, .path = path, .epoch = pf_id_new()};
    sluice_receipt receipt;
    const int home = open(".", O_RDONLY | O_CLOEXEC);
    assert_int_equal(chdir(f->folder), 0);
    disk_in_use = f->disk;
    pf_id_text(operation, id);
    *err = (sluice_error){0};
    lib_guard_init(&handle.guard, forget_handle, &handle);
    sluice_status status = matrix_call(&handle, words, id, &receipt, err);
    lib_guard_close(&handle.guard);
    assert_int_equal(fchdir(home), 0);
    assert_int_equal(close(home), 0);
    return status;
}

sluice_status matrix_perform(const matrix_writer *writer, load_fixture *f, st_graph *graph, const pf_id *operation,
                             sluice_error *err)
{
    if (writer->run)
        return writer->run(f, graph, operation, err);
    for (matrix_words pair = writer->environment; pair && *pair; pair += 2)
        assert_int_equal(setenv(pair[0], pair[1], 1), 0);
    sluice_status status = run_words(f, graph, writer->words, operation, err);
    for (matrix_words pair = writer->environment; pair && *pair; pair += 2)
        assert_int_equal(unsetenv(pair[0]), 0);
    return status;
}

/* ---- steps of the tests and of special acts ---- */

static sluice_status mutate_on(st_graph *graph, const char *branch, const pf_id *operation, const char *text,
                               sluice_error *err)
{
    co_mutate_options options = {.path = "m.jsonl", .branch = branch, .operation = *operation};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new()};
    co_mutate_result result = {0};
    return co_mutate_text(graph, &options, &executor, text, strlen(text), &result, err);
}

sluice_status matrix_mutate(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    (void)f;
    return mutate_on(graph, NULL, operation,
                     "{\"op\":\"insert\",\"node\":\"P\",\"set\":{\"id\":20,\"name\":\"x\"}}\n"
                     "{\"op\":\"update\",\"node\":\"P\",\"key\":1,\"set\":{\"name\":\"y\"}}\n"
                     "{\"op\":\"delete\",\"node\":\"P\",\"key\":2,\"detach\":true}\n",
                     err);
}

sluice_status matrix_merge(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    return run_words(f, graph, MATRIX_WORDS("merge", "G", "b"), operation, err);
}

static sluice_status branch_delete(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    return run_words(f, graph, MATRIX_WORDS("branch", "delete", "G", "b"), operation, err);
}

static sluice_status checkpoint_delete(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    return run_words(f, graph, MATRIX_WORDS("checkpoint", "delete", "G", "early"), operation, err);
}

sluice_status matrix_collect(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    co_gc_report report;
    (void)f;
    (void)operation;
    return co_gc(graph, false, &report, err);
}

sluice_status matrix_recover(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    (void)f;
    (void)operation;
    return co_recover(graph, CO_RECOVER_FULL, 0, NULL, 0, NULL, NULL, err);
}

static void kill_at(void *context, pf_failpoint point)
{
    struct killing {
        pf_failpoint point;
        pf_volume *volume;
    } *killing = context;
    if (point == killing->point)
        pf_sim_kill(killing->volume);
}

static void die_at(load_fixture *f, matrix_words words, pf_failpoint at)
{
    sluice_error err = {0};
    pf_id operation = pf_id_new();
    st_graph *graph = load_fixture_open(f);
    struct {
        pf_failpoint point;
        pf_volume *volume;
    } killing = {at, st_graph_volume(graph)};
    pf_failpoints_watch(kill_at, &killing);
    assert_int_not_equal(run_words(f, graph, words, &operation, &err), SLUICE_OK);
    pf_failpoints_watch(NULL, NULL);
    assert_true(pf_sim_is_dead(killing.volume));
    st_graph_close(graph);
}

/* ---- what recovery finds ---- */

static sluice_status on_left(void *context, const co_recovered *line, sluice_error *err)
{
    (void)err;
    if (strcmp(line->stage, "confirmed") == 0)
        *(bool *)context = true;
    return SLUICE_OK;
}

bool matrix_has_confirmed(load_fixture *f)
{
    sluice_error err = {0};
    bool confirmed = false;
    st_graph *graph = load_fixture_open(f);
    ASSERT_OK(co_recover(graph, CO_RECOVER_PROBE, 0, NULL, 0, on_left, &confirmed, &err));
    st_graph_close(graph);
    return confirmed;
}

sluice_status matrix_set_aside(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    sluice_status status = matrix_recover(f, graph, operation, err);
    return status == SLUICE_RECOVERY_REQUIRED ? SLUICE_OK : status;
}

/* A confirmed intent of a dead owner with both frames damaged: only its scope, the first table, can be read. */
static void prepare_unreadable(load_fixture *f)
{
    static const uint64_t frames[] = {4096, 16384};
    static const char plan[] = "no plan";
    sluice_error err = {0};
    co_slot slot = {0};
    st_graph *graph = load_fixture_open(f);
    co_intent intent = {.kind = "load",
                        .branch = ST_MAIN_BRANCH,
                        .version = 1,
                        .plan_inline = true,
                        .plan_length = strlen(plan),
                        .plan_digest = pf_sha256_of(plan, strlen(plan)),
                        .scope = {.incarnation = ST_MAIN_INCARNATION,
                                  .operation = pf_id_new(),
                                  .commit = pf_id_new(),
                                  .tables = {FIRST_TABLE},
                                  .table_count = 1}};
    ASSERT_OK(pf_buffer_append_text(&intent.plan, plan, &err));
    ASSERT_OK(co_slot_take(st_graph_volume(graph), &slot, &err));
    ASSERT_OK(co_slot_write(&slot, &intent, CO_PHASE_ARMED, &err));
    ASSERT_OK(co_slot_write(&slot, &intent, CO_PHASE_CONFIRMED, &err));
    for (unsigned i = 0; i < 2; i++)
        ASSERT_OK(pf_sim_flip(f->disk, "g/" ST_INTENTS_FILE, (uint64_t)slot.number * CO_SLOT_BYTES + frames[i] + 70,
                              0x11, &err));
    pf_sim_kill(st_graph_volume(graph));
    co_slot_release(&slot);
    co_intent_free(&intent);
    st_graph_close(graph);
}

static sluice_status on_set_aside(void *context, const co_quarantined *item, sluice_error *err)
{
    (void)err;
    *(co_quarantined *)context = *item;
    return SLUICE_OK;
}

void matrix_take_away(load_fixture *f)
{
    sluice_error err = {0};
    co_quarantined item = {0};
    char path[128];
    pf_id operation = pf_id_new();
    st_graph *graph = load_fixture_open(f);
    ASSERT_OK(co_quarantine_list(graph, on_set_aside, &item, &err));
    assert_true(item.scope_known);
    ASSERT_FAILS(SLUICE_RECOVERY_REQUIRED, matrix_mutate(f, graph, &operation, &err));
    assert_int_equal(err.committed, SLUICE_FALSE);
    (void)snprintf(path, sizeof path, "quarantine/%s", item.name);
    ASSERT_OK(pf_remove(st_graph_volume(graph), path, &err));
    ASSERT_OK(pf_sync_dir(st_graph_volume(graph), "quarantine", &err));
    st_graph_close(graph);
}

/* ---- more of them ---- */

static sluice_status mutate_edges(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    (void)f;
    return mutate_on(graph, NULL, operation,
                     "{\"op\":\"delete\",\"edge\":\"K\",\"from\":1,\"to\":2}\n"
                     "{\"op\":\"insert\",\"edge\":\"K\",\"from\":3,\"to\":1}\n"
                     "{\"op\":\"insert\",\"node\":\"P\",\"set\":{\"id\":60,\"name\":\"q\"}}\n"
                     "{\"op\":\"insert\",\"edge\":\"K\",\"from\":60,\"to\":60}\n",
                     err);
}

static sluice_status collect_keeping(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    const co_gc_options options = {.keep = 1};
    co_gc_report report = {0};
    (void)f, (void)operation;
    return co_gc_with(graph, &options, &report, err);
}

static uint64_t active_segment(st_graph *graph)
{
    sluice_error err = {0};
    st_log *log = NULL;
    ASSERT_OK(st_graph_log(graph, ST_MAIN_INCARNATION, &log, &err));
    ASSERT_OK(st_log_refresh(log, &err));
    return st_log_end(log).segment;
}

/* Writes until the next one needs a new segment; or, `beyond`, until it has one. */
static void fill_segment(load_fixture *f, bool beyond)
{
    for (;;) {
        load_fixture next;
        matrix_copy(f, 1, &next);
        st_graph *graph = load_fixture_open(&next);
        uint64_t before = active_segment(graph);
        st_graph_close(graph);
        matrix_do(&next, matrix_next_write);
        graph = load_fixture_open(&next);
        bool full = active_segment(graph) != before;
        st_graph_close(graph);
        if (full && !beyond) {
            pf_sim_disk_free(next.disk);
            return;
        }
        pf_sim_disk_free(f->disk);
        f->disk = next.disk;
        if (full)
            return;
    }
}

/* The last one of the two writes may be what does not fit any more. */
static void prepare_full_segment(load_fixture *f)
{
    fill_segment(f, false);
    load_fixture next;
    matrix_copy(f, 1, &next);
    st_graph *graph = load_fixture_open(&next);
    uint64_t before = active_segment(graph);
    st_graph_close(graph);
    matrix_do(&next, matrix_mutate);
    graph = load_fixture_open(&next);
    bool full = active_segment(graph) != before;
    st_graph_close(graph);
    pf_sim_disk_free(next.disk);
    if (full)
        return;
    pf_id operation = pf_id_new();
    sluice_error err = {0};
    graph = load_fixture_open(f);
    ASSERT_OK(mutate_on(graph, NULL, &operation,
                        "{\"op\":\"update\",\"node\":\"P\",\"key\":4,\"set\":{\"name\":\"dd\"}}\n", &err));
    st_graph_close(graph);
}

/* Nothing but the head keeps what lies in the first one. */
static void prepare_two_segments(load_fixture *f)
{
    matrix_do(f, checkpoint_delete);
    matrix_do(f, branch_delete);
    fill_segment(f, true);
    matrix_do(f, matrix_next_write);
}

static void prepare_deleted_branch(load_fixture *f)
{
    matrix_do(f, branch_delete);
}

/* Of a write: the first disk on which its rows can be read, though nothing of it is synced. */
static void prepare_unsettled(load_fixture *f)
{
    sluice_error err = {0};
    recording writes = {0};
    uint64_t before = load_fixture_generation(f);
    st_graph *graph = load_fixture_open(f);
    pf_id operation = pf_id_new();
    recording_begin(&writes, f->disk);
    ASSERT_OK(mutate_on(graph, NULL, &operation,
                        "{\"op\":\"insert\",\"node\":\"P\",\"set\":{\"id\":80,\"name\":\"u\"}}\n", &err));
    recording_end(&writes);
    st_graph_close(graph);
    for (uint32_t i = 0;; i++) {
        assert_true(i < writes.count);
        load_fixture at = {.folder = f->folder};
        ASSERT_OK(pf_sim_disk_clone(writes.disks[i], 1, &at.disk, &err));
        if (load_fixture_generation(&at) > before) {
            pf_sim_disk_free(f->disk);
            f->disk = at.disk;
            break;
        }
        pf_sim_disk_free(at.disk);
    }
    recording_free(&writes);
}

/* A write whose record stands in the log while its sync has failed: the log is suspect. */
static void prepare_suspect(load_fixture *f, pf_sim_loss outcome)
{
    for (uint64_t k = 1;; k++) {
        sluice_error err = {0};
        load_fixture at;
        pf_id operation = pf_id_new();
        matrix_copy(f, k, &at);
        pf_sim_set_failed_sync(at.disk, outcome);
        st_graph *graph = load_fixture_open(&at);
        pf_sim_fail_at(st_graph_volume(graph), k, EIO, 1);
        sluice_status status = mutate_on(
            graph, NULL, &operation, "{\"op\":\"insert\",\"node\":\"P\",\"set\":{\"id\":80,\"name\":\"u\"}}\n", &err);
        pf_sim_kill(st_graph_volume(graph));
        st_graph_close(graph);
        if (status == SLUICE_SUSPECT) {
            pf_sim_disk_free(f->disk);
            f->disk = at.disk;
            return;
        }
        pf_sim_disk_free(at.disk);
        assert_int_not_equal(status, SLUICE_OK); /* beyond its last call */
    }
}

static void prepare_suspect_lost(load_fixture *f)
{
    prepare_suspect(f, PF_SIM_LOSE_ALL);
}

static void prepare_suspect_kept(load_fixture *f)
{
    prepare_suspect(f, PF_SIM_KEEP_ALL);
}

/* A write from the region that took the place of one that was given up. */
static const pf_id given_up = {{7, 7, 7}};

static sluice_status void_epoch(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .given_up = &given_up, .given_up_count = 1};
    (void)f, (void)operation;
    return co_epochs_void(graph, &executor, PF_AT_ONCE, err);
}

static sluice_status mutate_voiding(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    static const char text[] = "{\"op\":\"insert\",\"node\":\"P\",\"set\":{\"id\":90,\"name\":\"v\"}}\n";
    co_mutate_options options = {.path = "m.jsonl", .operation = *operation};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .given_up = &given_up, .given_up_count = 1};
    co_mutate_result result = {0};
    (void)f;
    return co_mutate_text(graph, &options, &executor, text, strlen(text), &result, err);
}

static sluice_status claim(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    lk_claim *claim = NULL;
    (void)f, (void)operation;
    PF_TRY(lk_claim_take(st_graph_volume(graph), LK_CLAIM_RETENTION, PF_AT_ONCE, &claim, err));
    sluice_status status = lk_claim_check(claim, err);
    lk_claim_release(claim);
    return status;
}

static uint32_t process; /* one with two volumes */

static sluice_status back_up(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    pf_volume *copy = NULL;
    co_backup_report report = {0};
    (void)operation;
    PF_TRY(pf_sim_actor(f->disk, "copy", &copy, err));
    pf_sim_set_process(copy, ++process);
    pf_sim_set_process(st_graph_volume(graph), process);
    return co_backup_on(graph, copy, NULL, NULL, &report, err);
}

/* A new graph beside this one. */
static sluice_status make_another(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    pf_volume *copy = NULL;
    st_schema *parsed = NULL;
    pf_id id;
    (void)graph, (void)operation;
    PF_TRY(pf_sim_actor(f->disk, "copy", &copy, err));
    pf_sim_set_process(copy, ++process);
    pf_sim_set_process(st_graph_volume(graph), process);
    sluice_status status = st_schema_parse(matrix_schema, strlen(matrix_schema), "schema", &parsed, err);
    if (status == SLUICE_OK)
        status = st_graph_init_on(copy, parsed, ST_MODE_OPTIMISTIC, &id, err);
    st_schema_free(parsed);
    pf_volume_close(copy);
    return status == SLUICE_ALREADY_EXISTS ? SLUICE_OK : status;
}

static void prepare_copy_folder(load_fixture *f)
{
    sluice_error err = {0};
    pf_volume *copy = NULL;
    ASSERT_OK(pf_sim_actor(f->disk, "copy", &copy, &err));
    pf_volume_close(copy);
}

static void prepare_older_copy(load_fixture *f)
{
    matrix_do(f, back_up);
    matrix_do(f, matrix_mutate);
    matrix_do(f, branch_delete);
}

static void prepare_unsettled_segments(load_fixture *f)
{
    prepare_two_segments(f);
    prepare_unsettled(f);
}

/* Names that went though nothing of that is synced: the first disk without them. */
static void prepare_by_death(load_fixture *f, matrix_run *run)
{
    sluice_error err = {0};
    recording steps = {0};
    pf_id operation = pf_id_new();
    char *before = matrix_see(f);
    st_graph *graph = load_fixture_open(f);
    recording_begin(&steps, f->disk);
    ASSERT_OK(run(f, graph, &operation, &err));
    recording_end(&steps);
    st_graph_close(graph);
    for (uint32_t i = 0;; i++) {
        assert_true(i < steps.count);
        load_fixture at = {.folder = f->folder};
        ASSERT_OK(pf_sim_disk_clone(steps.disks[i], 1, &at.disk, &err));
        char *now = matrix_see(&at);
        bool gone = strcmp(now, before) != 0;
        free(now);
        if (gone) {
            pf_sim_disk_free(f->disk);
            f->disk = at.disk;
            break;
        }
        pf_sim_disk_free(at.disk);
    }
    free(before);
    recording_free(&steps);
}

static void prepare_dying_deletion(load_fixture *f)
{
    prepare_by_death(f, branch_delete);
}

/* A checkpoint of a branch that is gone. */
static void prepare_dying_checkpoint(load_fixture *f)
{
    sluice_error err = {0};
    co_checkpoint_receipt receipt = {0};
    st_graph *graph = load_fixture_open(f);
    ASSERT_OK(co_checkpoint_delete(graph, &(co_checkpoint_request){.name = "early", .operation = pf_id_new()}, &receipt,
                                   &err));
    ASSERT_OK(co_checkpoint_create(
        graph, &(co_checkpoint_request){.name = "early", .branch = "b", .operation = pf_id_new()}, &receipt, &err));
    st_graph_close(graph);
    matrix_do(f, branch_delete);
    prepare_by_death(f, checkpoint_delete);
}

const matrix_writer matrix_more[MATRIX_MORE] = {
    {.name = "mutate-edges", .run = mutate_edges},
    {.name = "segment-switch", .run = matrix_mutate, .prepare = prepare_full_segment},
    {.name = "gc-deleted-branch", .run = matrix_collect, .prepare = prepare_deleted_branch, .unseen = true},
    {.name = "gc-keep", .run = collect_keeping, .prepare = prepare_two_segments, .unseen = true},
    {.name = "gc-keep-unsettled",
     .run = collect_keeping,
     .prepare = prepare_unsettled_segments,
     .unsettled = true,
     .unseen = true},
    {.name = "gc-dying-deletion",
     .run = matrix_collect,
     .prepare = prepare_dying_deletion,
     .unsettled = true,
     .unseen = true},
    {.name = "gc-dying-checkpoint",
     .run = matrix_collect,
     .prepare = prepare_dying_checkpoint,
     .unsettled = true,
     .unseen = true},
    {.name = "settle-by-writer", .run = mutate_edges, .prepare = prepare_unsettled, .unsettled = true},
    {.name = "settle", .run = matrix_recover, .prepare = prepare_unsettled, .unsettled = true, .unseen = true},
    {.name = "heal-by-writer", .run = mutate_edges, .prepare = prepare_suspect_kept, .unsettled = true},
    {.name = "heal-kept", .run = matrix_recover, .prepare = prepare_suspect_kept, .unsettled = true, .unseen = true},
    {.name = "heal-lost", .run = matrix_recover, .prepare = prepare_suspect_lost, .unsettled = true, .unseen = true},
    {.name = "epoch-void", .run = mutate_voiding, .halfway = void_epoch},
    {.name = "claim", .run = claim, .unseen = true},
    {.name = "quarantine", .run = matrix_set_aside, .prepare = prepare_unreadable, .blocks = true, .unseen = true},
    {.name = "init", .run = make_another, .prepare = prepare_copy_folder, .copies = true},
    {.name = "backup", .run = back_up, .prepare = prepare_copy_folder, .copies = true},
    {.name = "backup-again", .run = back_up, .prepare = prepare_older_copy, .copies = true},
};

/* ---- the graph that all begin with ---- */

static void run_script(load_fixture *f, const matrix_words *script, matrix_words environment)
{
    for (; *script; script++)
        matrix_do_writer(f, &(matrix_writer){.words = *script, .environment = environment});
}

void matrix_base(load_fixture *f)
{
    load_fixture_make(f, matrix_schema);
    st_graph_close(f->graph);
    for (const matrix_file *file = matrix_files; file->name; file++)
        load_fixture_write(f, file->name, file->bytes, file->length);
    run_script(f, matrix_set_up, NULL);
}

void matrix_diverge(load_fixture *f)
{
    MATRIX_DO(f, "load", "G", "P=one.csv", "K=one-k.csv");
    MATRIX_DO(f, "branch", "create", "G", "b");
    MATRIX_DO(f, "mutate", "G", "b.jsonl", "--branch", "b");
    MATRIX_DO(f, "mutate", "G", "main.jsonl");
}

void matrix_copy(const load_fixture *base, uint64_t seed, load_fixture *ret_copy)
{
    sluice_error err = {0};
    *ret_copy = (load_fixture){.folder = base->folder};
    ASSERT_OK(pf_sim_disk_clone(base->disk, seed, &ret_copy->disk, &err));
}

void matrix_do_writer(load_fixture *f, const matrix_writer *writer)
{
    sluice_error err = {0};
    pf_id operation = pf_id_new();
    st_graph *graph = load_fixture_open(f);
    ASSERT_OK(matrix_perform(writer, f, graph, &operation, &err));
    st_graph_close(graph);
}

void matrix_do(load_fixture *f, matrix_run *run)
{
    matrix_do_writer(f, &(matrix_writer){.run = run});
}

void matrix_prepare(const load_fixture *base, const matrix_writer *writer, load_fixture *ret_ready)
{
    matrix_copy(base, 1, ret_ready);
    if (writer->script)
        run_script(ret_ready, writer->script, writer->script_environment);
    else
        matrix_diverge(ret_ready);
    if (writer->prepare)
        writer->prepare(ret_ready);
    if (writer->dead)
        die_at(ret_ready, writer->dead, writer->dead_at);
}

sluice_status matrix_next_write(load_fixture *f, st_graph *graph, const pf_id *operation, sluice_error *err)
{
    pf_id second = pf_id_new();
    (void)f;
    PF_TRY(mutate_on(graph, NULL, operation, "{\"op\":\"insert\",\"node\":\"P\",\"set\":{\"id\":900}}\n", err));
    return mutate_on(graph, NULL, &second, "{\"op\":\"delete\",\"node\":\"P\",\"key\":900}\n", err);
}
