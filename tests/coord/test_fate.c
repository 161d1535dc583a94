/*
 * "This operation never committed" is decided only under the publish lock.
 */
#include "coord/branch/branch_impl.h"
#include "coord/stages/commit_outcome.h"
#include "tests/support/test.h"
#include "toy.h"

static void a_publisher_in_progress_leaves_a_missing_operation_undecided(void **state)
{
    (void)state;
    sluice_error err = {0};
    pf_sim_disk *disk = toy_disk(1);
    st_graph *publisher = toy_open(disk), *observer = toy_open(disk);
    toy_writer toy = toy_of("A", 1, 1);
    const pf_id missing = pf_id_new();
    lk_lockfile *locks = NULL;
    co_receipt receipt;
    co_commit_outcome fate;

    ASSERT_OK(toy_write(publisher, &toy, NULL, &receipt, &err));
    ASSERT_OK(co_branch_locks(publisher, receipt.incarnation, &locks, &err));
    ASSERT_OK(lk_take(locks, LK_BYTE_PUBLISH, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, &err));
    ASSERT_OK(co_find_commit_outcome(observer, "main", &receipt.operation, &fate, &err));
    assert_true(fate.committed && pf_id_equal(&fate.commit, &receipt.commit));
    assert_int_equal(co_find_commit_outcome(observer, "main", &missing, &fate, NULL), SLUICE_LIVE_WRITER_CONTENTION);

    lk_lockfile_close(locks);
    ASSERT_OK(co_find_commit_outcome(observer, "main", &missing, &fate, &err));
    assert_false(fate.committed);
    st_graph_close(publisher);
    st_graph_close(observer);
    pf_sim_disk_free(disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_publisher_in_progress_leaves_a_missing_operation_undecided)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
