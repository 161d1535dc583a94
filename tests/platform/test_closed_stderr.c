/* Supervisors limit crashes by the signal that ends a worker, so it must not depend on whether anyone reads stderr. */
#include "platform/check.h"
#include "platform/process/process.h"
#include "tests/support/child.h"
#include "tests/support/test.h"
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

static void a_failed_assertion_aborts_a_worker(void **state)
{
    (void)state;
    sluice_error err;
    pf_child child;
    bool in_child = false, ended = false;
    int status = 0, ends[2];

    ASSERT_OK(pf_fork(&child, &in_child, &err));
    if (in_child) {
        if (setrlimit(RLIMIT_CORE, &(struct rlimit){0}) != 0 || pipe(ends) != 0 || close(ends[0]) != 0 ||
            dup2(ends[1], STDERR_FILENO) < 0)
            _exit(1);
        PF_NEVER("this is reached");
    }
    ASSERT_OK(pf_child_wait(&child, pf_deadline_in_ms(TEST_WAIT_MS), &ended, &status, &err));
    assert_true(ended && WIFSIGNALED(status));
    assert_int_equal(WTERMSIG(status), SIGABRT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_failed_assertion_aborts_a_worker)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
