/*
 * A takeover, a claim and an owner's backup on the simulated disk. The process dies or the power fails at each call that
 * changes something; without SLUICE_LONG, in one of three ways, and a kill precedes each sync of a directory.
 *
 * The linker redirects the functions that take a path, so /sim/PATH is on that disk. Keys are processed without workers.
 */
#include "tests/support/test.h"

#include "coord/backup/scrub.h"
#include "coord/branch/branch.h"
#include "host/disk/entry.h"
#include "host/disk/pending.h"
#include "host/failover/failover.h"
#include "host/failover/uncopied.h"
#include "platform/failpoint.h"
#include "store/graph/internal.h"
#include "store/graph/sharing.h"
#include "store/graph/term.h"
#include "store/state/init.h"
#include "tests/simdisk/sim.h"
#include "tests/support/folder.h"
#include <stdio.h>

#define KEY    "0190a000-0000-7000-8000-000000000001"
#define PREFIX "/sim/"

static pf_sim_disk *disk;
static char *folder; /* of the configurations */

/* ---- paths ---- */

sluice_status open_volume(const char *, pf_access, pf_volume **, sluice_error *) __asm__("__wrap_pf_volume_open");
sluice_status prepare_folder(const char *, pf_volume **, sluice_error *) __asm__("__wrap_st_folder_prepare");
sluice_status open_graph(const char *, pf_access, st_graph **, sluice_error *) __asm__("__wrap_st_graph_open");
sluice_status each_key(host_transfer *, host_key_fn *, sluice_error *) __asm__("__wrap_host_keys_each");
bool path_exists(const char *) __asm__("__wrap_pf_path_exists");
bool folder_is_missing(const char *) __asm__("__wrap_pf_folder_is_missing");

static struct {
    uint64_t left; /* calls until the crash; 0: none */
    unsigned way;
    bool struck, at_sync;
} crash;

static pf_volume *actor_at(const char *path)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    ASSERT_OK(pf_sim_actor(disk, path + 1, &volume, &err));
    pf_sim_set_process(volume, 1);
    if (crash.struck)
        pf_sim_kill(volume);
    return volume;
}

bool path_exists(const char *path)
{
    pf_volume *root = actor_at("/sim");
    const bool exists = pf_stat_path(root, path + strlen(PREFIX), &(pf_stat){0}, NULL) == SLUICE_OK;
    pf_volume_close(root);
    return exists;
}

bool folder_is_missing(const char *path)
{
    return !crash.struck && !path_exists(path);
}

sluice_status open_volume(const char *path, pf_access access, pf_volume **ret_volume, sluice_error *err)
{
    char plain[256];
    (void)access;
    (void)snprintf(plain, sizeof plain, "%.*s", (int)strlen(path) - (path[strlen(path) - 1] == '/'), path);
    if (!path_exists(plain))
        return pf_fail(err, crash.struck ? SLUICE_IO : SLUICE_NOT_FOUND, "cannot open %s", plain);
    *ret_volume = actor_at(plain);
    return SLUICE_OK;
}

sluice_status prepare_folder(const char *path, pf_volume **ret_volume, sluice_error *err)
{
    char parent[256];
    pf_volume *volume = NULL;
    const char *name = strrchr(path, '/') + 1;
    (void)snprintf(parent, sizeof parent, "%.*s", (int)(name - path), path);
    PF_TRY(open_volume(parent, PF_WRITE, &volume, err));
    sluice_status status = path_exists(path) ? SLUICE_OK : pf_make_folder(volume, name, err);
    if (status == SLUICE_OK)
        status = pf_sync_dir(volume, "", err);
    pf_volume_close(volume);
    return status == SLUICE_OK ? open_volume(path, PF_WRITE, ret_volume, err) : status;
}

sluice_status open_graph(const char *path, pf_access access, st_graph **ret_graph, sluice_error *err)
{
    pf_volume *volume = NULL;
    PF_TRY(open_volume(path, access, &volume, err));
    return st_graph_open_on(volume, access, ret_graph, err);
}

sluice_status each_key(host_transfer *transfer, host_key_fn *each, sluice_error *err)
{
    host_link link = {0};
    transfer->link = &link;
    if (each(transfer, KEY, err) != SLUICE_OK)
        host_transfer_fail(transfer, KEY, KEY, err);
    host_link_close(&link);
    transfer->link = NULL;
    return SLUICE_OK;
}

/* ---- hosts ---- */

typedef enum verb { BACK_UP, TAKE_OVER, START, RETRY } verb;

static void ignore_failure(const char *key, const char *name, const sluice_error *error)
{
    (void)key, (void)name, (void)error;
}

/* The steps of a starting primary's first task (host/copier/copier.c). */
static sluice_status start(host_backup_call *call, sluice_error *err)
{
    host_transfer transfer = {.call = call};
    bool outdated = false;
    sluice_status status;
    PF_GOTO(status, done, host_transfer_begin(&transfer, err));
    PF_GOTO(status, done, host_term_resume(&transfer, err));
    PF_GOTO(status, done, host_claim(&transfer, &outdated, err));
    assert_true(!outdated || crash.struck);
    status = host_archive_save(&transfer.archive, HOST_SAVE_CHANGES, err);
done:
    host_transfer_end(&transfer);
    return status;
}

/* The first step of a primary's task for a key. */
static sluice_status retry(host_backup_call *call, sluice_error *err)
{
    host_link link = {0};
    host_transfer transfer = {.call = call, .link = &link};
    sluice_status status;
    PF_GOTO(status, done, host_transfer_begin(&transfer, err));
    PF_GOTO(status, done, host_term_resume(&transfer, err));
    status = host_take_over_pending(&transfer, KEY, err);
done:
    host_transfer_end(&transfer);
    return status;
}

static sluice_status run(const char *host, verb action, sluice_error *err)
{
    char path[4096];
    (void)snprintf(path, sizeof path, "%s/%s", folder, host);
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    (void)fprintf(file,
                  "{\"socket\":\"/sim/socket\",\"directory\":\"/sim/%s\",\"backup\":{\"destination\":\"/sim/copy\"}}",
                  host);
    assert_int_equal(fclose(file), 0);
    host_backup_call call = {.config_file = path, .failed = ignore_failure, .supervised = action == BACK_UP};
    if (action == RETRY)
        return retry(&call, err);
    if (action == START)
        return start(&call, err);
    return action == BACK_UP ? host_backup(&call, err) : host_promote(&call, true, err);
}

static void write_entry(const char *directory, const char *name)
{
    sluice_error err = {0};
    pf_buffer text = {0};
    pf_volume *catalog = actor_at(directory);
    ASSERT_OK(host_document_encode(name, NULL, NULL, &text, &err));
    ASSERT_OK(host_entry_write(catalog, KEY, &text, &err));
    pf_volume_close(catalog);
    pf_buffer_free(&text);
}

static void create_branch(const char *path, const char *name)
{
    sluice_error err = {0};
    st_graph *graph = NULL;
    const co_branch_request request = {.name = name, .operation = pf_id_new()};
    ASSERT_OK(op_graph_open(path, PF_WRITE, &graph, &err));
    ASSERT_OK(co_branch_create(graph, &request, &(co_branch_receipt){0}, &err));
    st_graph_close(graph);
}

static bool has_branch(const char *path, const char *name)
{
    st_graph *graph = NULL;
    sluice_error err = {0};
    const bool found = open_graph(path, PF_READ, &graph, &err) == SLUICE_OK &&
                       st_ref_read(graph, name, &(uint64_t){0}, &err) == SLUICE_OK;
    st_graph_close(graph);
    return found;
}

/* Host b has replaced host a, in term 1. Each has a branch that the copy lacks. */
static void set_up(void)
{
    static const char text[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}}}";
    sluice_error err = {0};
    st_schema *schema = NULL;
    ASSERT_OK(pf_sim_disk_new(1, &disk, &err));
    pf_volume_close(actor_at("/sim/b"));
    pf_volume_close(actor_at("/sim/copy"));
    pf_volume *volume = actor_at("/sim/a/" KEY);
    ASSERT_OK(st_schema_parse(text, strlen(text), "schema", &schema, &err));
    ASSERT_OK(st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &(pf_id){0}, &err));
    pf_volume_close(volume);
    st_schema_free(schema);
    write_entry("/sim/a", "first");
    ASSERT_OK(run("a", BACK_UP, &err));
    ASSERT_OK(run("b", TAKE_OVER, &err));
    create_branch("/sim/b/" KEY, "copied");
    ASSERT_OK(run("b", BACK_UP, &err));
    create_branch("/sim/a/" KEY, "uncopied");
    create_branch("/sim/b/" KEY, "uncopied");
    write_entry("/sim/b", "second");
}

/* ---- checks ---- */

static sluice_status count_uncopied(void *count, const char *name, pf_kind kind, sluice_error *err)
{
    char path[256];
    (void)err;
    (void)snprintf(path, sizeof path, "/sim/a/%.200s", name);
    *(unsigned *)count += kind == PF_KIND_FOLDER && has_branch(path, "uncopied");
    return SLUICE_OK;
}

/* Returns whether the host serves the graph as the primary of a new term. */
static bool check(const char *host)
{
    sluice_error err = {0};
    char path[256], destination[] = "/sim/copy";
    host_standing standing;
    host_archive archive;
    st_term term;
    unsigned uncopied = 0;
    (void)snprintf(path, sizeof path, PREFIX "%s", host);
    pf_volume *catalog = actor_at(path), *a = actor_at("/sim/a"), *copy = actor_at("/sim/copy/graphs/" KEY);
    ASSERT_OK(pf_list(a, "", count_uncopied, &uncopied, &err));
    assert_int_equal(uncopied, 1);
    assert_true(has_branch("/sim/b/" KEY, "uncopied"));
    ASSERT_OK(host_standing_read(catalog, &(host_config){.backup.destination = destination}, &standing, &err));
    ASSERT_OK(host_archive_open(destination, PF_WRITE, &archive, &err));
    ASSERT_OK(st_term_read(copy, &term, &err));
    assert_true(term.number <= archive.owner.term);
    assert_true(archive.owner.term == 1 || host_standing_owns(&standing, &archive.owner));
    host_pending pending;
    ASSERT_OK(host_pending_read(catalog, KEY, &pending, &err));
    const bool admitted = standing.role == HOST_PRIMARY && standing.owner.term > 1 && !pending.marked;
    if (admitted) {
        host_record record;
        (void)snprintf(path, sizeof path, PREFIX "%s/" KEY, host);
        assert_true(has_branch(path, "copied"));
        assert_int_equal(term.number, standing.owner.term);
        ASSERT_OK(host_record_read(&archive, KEY, &record, &err));
        ASSERT_OK(host_revision_check(catalog, &record, &err));
        archive.writer.term = term.number - 1;
        assert_int_equal(host_record_write(&archive, &record, &err), SLUICE_FENCED);
        pf_buffer_free(&record.entry);
    }
    host_archive_close(&archive);
    pf_volume_close(catalog);
    pf_volume_close(a);
    pf_volume_close(copy);
    return admitted;
}

static void on_call(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    (void)context, (void)volume, (void)path;
    if (!changes || crash.left == 0 || --crash.left > 0)
        return;
    crash.struck = true;
    crash.at_sync = strcmp(doing, "syncing the folder") == 0;
    if (crash.way == 0)
        pf_sim_kill_process(disk, 1);
    else
        pf_sim_power_loss(disk, crash.way == 1 ? PF_SIM_LOSE_ALL : PF_SIM_RANDOM);
}

static void on_release(void *context)
{
    (void)context;
}

static void move_record(const char *from, const char *to)
{
    sluice_error err = {0};
    pf_volume *records = actor_at("/sim/copy/records");
    ASSERT_OK(host_entry_move(records, KEY, from, to, &err));
    pf_volume_close(records);
}

/* Host a is promoted while the record is lost. Wherever the power fails, it does not serve its outdated graph. */
static void degrade_graph(const pf_sim_turns *turns)
{
    sluice_error err = {0};
    move_record(HOST_LIVE, ".lost");
    pf_sim_disk *base = disk;
    for (unsigned call = 1;; call++) {
        sluice_error outcome = {0};
        ASSERT_OK(pf_sim_disk_clone(base, call, &disk, &err));
        pf_sim_set_turns(disk, turns);
        crash.way = 1 + call % 2;
        crash.left = call;
        assert_int_not_equal(run("a", TAKE_OVER, &outcome), SLUICE_OK);
        const bool struck = crash.struck;
        crash.struck = false;
        crash.left = 0;
        pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
        assert_false(check("a"));
        assert_true(struck || outcome.committed == SLUICE_TRUE);
        if (!struck)
            break;
        pf_sim_disk_free(disk);
    }
    pf_sim_disk_free(base);
    move_record(".lost", HOST_LIVE);
}

static void strike_every_call(const char *host, verb action)
{
    static const pf_sim_turns turns = {.call = on_call, .released = on_release};
    sluice_error err = {0};
    folder = test_folder_make();
    set_up();
    if (action == RETRY)
        degrade_graph(&turns);
    pf_sim_disk *base = disk;
    bool struck = true;
    for (unsigned trial = 0; struck; trial++) {
        const unsigned call = trial / 3;
        crash.way = 2 - trial % 3;
        if (!getenv("SLUICE_LONG") && crash.way != call % 3 && !(crash.way == 0 && crash.at_sync))
            continue;
        ASSERT_OK(pf_sim_disk_clone(base, trial, &disk, &err));
        pf_sim_set_turns(disk, &turns);
        crash.left = 1 + call;
        const sluice_status status = run(host, action, &(sluice_error){0});
        struck = crash.struck;
        assert_true(struck || (status == SLUICE_OK && trial > 20));
        crash.struck = false;
        crash.left = 0;
        (void)check(host);
        if (action == BACK_UP) /* it must not take its own record for another directory's */
            ASSERT_OK(run(host, BACK_UP, &err));
        if (struck || action == BACK_UP)
            ASSERT_OK(run(host, action == BACK_UP ? TAKE_OVER : action, &err));
        pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
        assert_true(check(host));
        pf_sim_disk_free(disk);
    }
    pf_sim_disk_free(base);
    test_folder_remove(folder);
}

/* ---- scrubbing ---- */

static sluice_status permit_write(void *context, sluice_error *err)
{
    (void)context, (void)err;
    return SLUICE_OK;
}

static sluice_status clear_if_broken(bool *ret_broken, sluice_error *err)
{
    co_scrub scrub = {
        .source = "/sim/b/" KEY, .copy = "/sim/copy/graphs/" KEY, .term = 1, .owner = {permit_write, NULL}};
    const sluice_status status = co_scrub_clear(&scrub, err);
    *ret_broken = scrub.is_broken;
    return status;
}

static void check_that_io_errors_clear_nothing(void)
{
#if SLUICE_FAILPOINTS
    sluice_error err = {0};
    unsigned failures = 0;
    sluice_status status = SLUICE_OK;
    for (unsigned call = 1; call <= 100; call++) {
        char fault[40];
        bool broken = false;
        (void)snprintf(fault, sizeof fault, "volume.open=error@%u", call);
        assert_int_equal(setenv("SLUICE_FAILPOINT", fault, 1), 0);
        ASSERT_OK(pf_failpoints_init(&err));
        status = clear_if_broken(&broken, &(sluice_error){0});
        failures += status != SLUICE_OK;
        assert_int_equal(unsetenv("SLUICE_FAILPOINT"), 0);
        ASSERT_OK(pf_failpoints_init(&err));
        assert_false(broken);
    }
    assert_true(failures > 5 && status == SLUICE_OK);
#endif
}

static void only_damage_clears_a_copy_and_that_may_die_at_any_call(void **state)
{
    static const pf_sim_turns turns = {.call = on_call, .released = on_release};
    sluice_error err = {0};
    bool struck = true, broken = false;
    (void)state;
    folder = test_folder_make();
    set_up();
    check_that_io_errors_clear_nothing();
    pf_sim_disk *base = disk;
    pf_volume *copy = actor_at("/sim/copy/graphs/" KEY);
    ASSERT_OK(st_remove_tree(copy, "schema", &err));
    pf_volume_close(copy);
    for (unsigned trial = 0; struck; trial++) {
        ASSERT_OK(pf_sim_disk_clone(base, trial, &disk, &err));
        pf_sim_set_turns(disk, &turns);
        crash.way = trial % 3;
        crash.left = 1 + (getenv("SLUICE_LONG") ? trial / 3 : trial);
        const sluice_status status = clear_if_broken(&broken, &(sluice_error){0});
        struck = crash.struck;
        assert_true(struck || (status == SLUICE_OK && broken && trial > 10));
        crash.struck = false;
        crash.left = 0;
        if (run("b", BACK_UP, &(sluice_error){0}) != SLUICE_OK) {
            ASSERT_OK(clear_if_broken(&broken, &err));
            ASSERT_OK(run("b", BACK_UP, &err));
        }
        pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
        ASSERT_OK(clear_if_broken(&broken, &err));
        assert_true(!broken && has_branch("/sim/copy/graphs/" KEY, "copied"));
        pf_sim_disk_free(disk);
    }
    pf_sim_disk_free(base);
    test_folder_remove(folder);
}

/* ---- changes of the owner ---- */

static void note_passage(void *passed, pf_failpoint point)
{
    ((bool *)passed)[point] = true;
}

static void a_takeover_may_die_at_any_call(void **state)
{
    static bool passed[PF_FAILPOINT_COUNT];
    (void)state;
    pf_failpoints_watch(note_passage, passed);
    strike_every_call("a", TAKE_OVER);
    pf_failpoints_watch(NULL, NULL);
    assert_true(passed[PF_FP_HOST_TERM_BEFORE_SWAP] && passed[PF_FP_HOST_TERM_AFTER_SWAP]);
    assert_true(passed[PF_FP_HOST_PROMOTE_AFTER_RAISE] && passed[PF_FP_HOST_PROMOTE_BEFORE_ADMIT]);
    assert_true(passed[PF_FP_HOST_STANDBY_AFTER_COPY] && passed[PF_FP_HOST_STANDBY_AFTER_SET_ASIDE]);
    assert_true(passed[PF_FP_HOST_REWIND_AFTER_DRAFT]);
}

/* Returns how many directories of any kind host a had. Those that count as kept must be intact. */
static size_t delete_uncopied(sluice_error *err)
{
    char directory[] = "/sim/a";
    host_transfer transfer = {.config.directory = directory, .catalog = actor_at(directory)};
    host_asides asides = {0};
    assert_int_equal(host_uncopied_find(&transfer.config, &asides, err), SLUICE_OK);
    const size_t count = asides.count;
    for (size_t i = 0; i < count; i++) {
        asides.items[i].is_unwanted = true;
        assert_true(asides.items[i].kind != HOST_ASIDE_KEPT || has_branch(asides.items[i].path, "uncopied"));
    }
    assert_true(host_uncopied_delete(&transfer, &asides, err) == SLUICE_OK || crash.struck);
    host_uncopied_free(&asides);
    host_transfer_leave(&transfer);
    return count;
}

static void a_deletion_of_uncopied_commits_may_die_at_any_call(void **state)
{
    static const pf_sim_turns turns = {.call = on_call, .released = on_release};
    sluice_error err = {0};
    (void)state;
    folder = test_folder_make();
    set_up();
    ASSERT_OK(run("a", TAKE_OVER, &err));
    pf_volume *graph = actor_at("/sim/a/" KEY);
    ASSERT_OK(st_sharing_begin(graph, &err));
    pf_volume_close(graph);
    pf_sim_disk *base = disk;
    bool struck = true;
    for (unsigned trial = 0; struck; trial++) {
        ASSERT_OK(pf_sim_disk_clone(base, trial, &disk, &err));
        pf_sim_set_turns(disk, &turns);
        crash.way = trial % 3;
        crash.left = 1 + trial / 3;
        assert_int_equal(delete_uncopied(&(sluice_error){0}), 1);
        struck = crash.struck;
        crash.struck = false;
        crash.left = 0;
        assert_true(delete_uncopied(&err) <= struck);
        assert_int_equal(delete_uncopied(&err), 0);
        assert_true(has_branch("/sim/a/" KEY, "copied") && !path_exists("/sim/a/" KEY "/" PF_LINKS_FILE));
        pf_sim_disk_free(disk);
    }
    pf_sim_disk_free(base);
    test_folder_remove(folder);
}

static void a_graph_is_pending_until_it_is_fetched(void **state)
{
    static bool passed[PF_FAILPOINT_COUNT];
    (void)state;
    pf_failpoints_watch(note_passage, passed);
    strike_every_call("a", RETRY);
    pf_failpoints_watch(NULL, NULL);
    assert_true(passed[PF_FP_HOST_PENDING_AFTER_MARK] && passed[PF_FP_HOST_PENDING_AFTER_CLEAR]);
}

static void a_claim_may_die_at_any_call(void **state)
{
    (void)state;
    strike_every_call("b", TAKE_OVER);
    strike_every_call("b", START);
}

static void a_revision_is_durable_before_its_record(void **state)
{
    (void)state;
    strike_every_call("b", BACK_UP);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_takeover_may_die_at_any_call),
                                       cmocka_unit_test(a_deletion_of_uncopied_commits_may_die_at_any_call),
                                       cmocka_unit_test(a_graph_is_pending_until_it_is_fetched),
                                       cmocka_unit_test(a_claim_may_die_at_any_call),
                                       cmocka_unit_test(only_damage_clears_a_copy_and_that_may_die_at_any_call),
                                       cmocka_unit_test(a_revision_is_durable_before_its_record)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
