/* Workers over one region, supervised by the test (crew.h). */
#include "tests/support/crew.h"
#include "tests/support/child.h"
#include "tests/support/test.h"
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>

typedef struct crew_member {
    crew *all;
    uint32_t seat;
    crew_fn *run;
    void *context;
    const char *failpoint;
    shm_gate_user user;
    wk_executor executor;
} crew_member;

void crew_make(crew *all, uint32_t count)
{
    sluice_error err = {0};
    const shm_config config = {count, 4, 64, 16};
    *all = (crew){.count = count};
    assert_true(count <= CREW_MAX);
    ASSERT_OK(shm_region_make(&config, &all->region, &err));
    all->region.latch_wait_ms = SHM_WORKER_LATCH_MS; /* this supervisor has nothing else to do */
}

void crew_free(crew *all)
{
    for (uint32_t i = 0; i < all->count; i++)
        assert_int_equal(all->pids[i], 0);
    assert_true(shm_gates_check(&all->region));
    shm_region_free(&all->region);
}

static bool is_allowed(void *context)
{
    crew_member *me = context;
    return shm_token_allowed(&me->all->region, &me->user.token);
}

static int work(void *context)
{
    crew_member *me = context;
    sluice_error err = {0};
    if (me->failpoint && setenv("SLUICE_FAILPOINT", me->failpoint, 1) != 0)
        return 120;
    if (me->failpoint && pf_failpoints_init(&err) != SLUICE_OK)
        return 121;
    shm_token token = me->all->tokens[me->seat];
    me->user = (shm_gate_user){&me->all->region, token};
    lk_gate_hooks hooks = shm_gate_hooks(&me->user);
    me->executor = (wk_executor){
        .context = me, .workers = 1, .gates = &hooks, .epoch = me->all->region.header->epoch, .allowed = is_allowed};
    return me->run(me->context, &me->executor);
}

void crew_start(crew *all, uint32_t seat, crew_fn *run, void *context, const char *failpoint)
{
    crew_member member = {.all = all, .seat = seat, .run = run, .context = context, .failpoint = failpoint};
    assert_true(seat < all->count && all->pids[seat] == 0);
    all->tokens[seat] = shm_slot_assign(&all->region, seat);
    all->pids[seat] = test_child(work, &member);
}

static void bury(crew *all, uint32_t seat)
{
    sluice_error err = {0};
    all->pids[seat] = 0;
    shm_slot_revoke(&all->region, seat);
    ASSERT_OK(shm_gates_bury(&all->region, seat, &err));
    shm_wake_all(&all->region);
}

int crew_end(crew *all, uint32_t seat)
{
    int status = test_child_wait(all->pids[seat]);
    bury(all, seat);
    return status;
}

void crew_end_all(crew *all)
{
    for (uint32_t i = 0; i < all->count; i++)
        if (all->pids[i] != 0)
            assert_int_equal(crew_end(all, i), 0);
}

void crew_kill(crew *all, uint32_t seat)
{
    test_child_kill(all->pids[seat]);
    bury(all, seat);
}

bool crew_wait_stopped(const crew *all, uint32_t seat)
{
    siginfo_t info = {0};
    assert_int_equal(waitid(P_PID, (id_t)all->pids[seat], &info, WSTOPPED | WEXITED | WNOWAIT), 0);
    return info.si_code == CLD_STOPPED;
}
