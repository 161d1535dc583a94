/*
 * Open transactions, as the supervisor follows them. All of this costs only time if it is wrong or missing: the client can replay
 * a transaction in any runner, and arbitration alone decides its commit.
 *
 * Homes. A request waits for the runner that keeps its transaction (ops/cypher/kept.h), about as long as a replay would take.
 * That is HOST_HOME_WAIT_NS plus twice the transaction's time so far.
 * Only transactions with one home can commit as a group. So on an object store, a new one that writes waits briefly for the
 * home of the last. A request that runs elsewhere leaves a useless copy at home, which would keep history from gc until it
 * times out. So the home is told to close it, through shared memory.
 *
 * Turns. Drivers pause for seconds after a conflict, and their retry is a new transaction. It is recognized by its first statement:
 * one with the text and parameters of a recent loser's, or with a text whose transactions mostly lose. Such a transaction
 * waits for the graph's turn before it reads. Other small commits of its branch then wait until it ends, or its turn does.
 * In the queued mode, the turn is thus its place in the order of writers.
 *
 * A turn has two limits: on its duration, and on each pause between its client's requests. Each is HOST_TURN_NS plus twice what the
 * loser took, up to a maximum. So a slow transaction gets its time, and a client that has vanished is not waited for as long.
 *
 * Batches. A batch merges or deletes many rows in a transaction's first statement. Parallel ones change each other's counts, so
 * all but one would lose, and each would run twice even if it won. So a batch waits for its *rivals*, which are the earlier open
 * transactions with its text. It delays no other write. Any of these ends the wait:
 *
 *   - The rivals' clients pause for HOST_TURN_NS. If no two requests have overlapped, the limit is HOST_RIVAL_PAUSE_NS, and applies
 *     only once, because the waiting thread itself may hold the rival.
 *   - It has lasted for HOST_BATCH_WAIT_NS, or for a quarter of the statement's timeout.
 *   - The queue is half full.
 *   - The text becomes exempt. That follows a long pause, or when its clients' pauses exceed the host's work by HOST_TURN_NS.
 *
 * Durations and the times at which they end are on the schedule clock (host/base/durations.h).
 */
#include "host/scheduler/scheduler.h"
#include "platform/s3/s3.h"

#define OPEN_MAX   256u
#define LOSERS_MAX 128u
#define TURN_MAX   15 /* times HOST_TURN_NS: half the longest timeout of the statements that wait */
#define PAUSE_MAX  5  /* times HOST_TURN_NS */
#define LOSSES_MAX 15u
#define TEXTS_MAX  32u

enum { BY_TEXT, BY_PARAMETERS };

typedef struct pace {
    int64_t total_ns; /* from the start of the first step */
    int64_t pause_ns; /* the longest between two steps */
} pace;

typedef struct open_transaction {
    pf_id id;
    uint64_t keys[2]; /* of its first step; 0: not seen */
    host_runner *home;
    int64_t home_pid, spent_ns;
    int64_t began_ns, pause_ns; /* for its own pace */
    pace expected;              /* of the loser, which may be forgotten before the turn begins */
    int64_t used_ns;            /* 0: the entry is free */
    uint64_t arrival;           /* the number of its first step */
    int64_t idle_ns;            /* the sum of its pauses */
    bool is_batch;
    bool is_busy;        /* it has a request that waits or runs */
    bool has_overlapped; /* with a request of the same text, which another thread must have sent */
} open_transaction;

typedef struct batch_text {
    uint64_t key;
    int64_t used_ns;
    int64_t excess_idle_ns; /* by which its clients' pauses have exceeded the host's work */
    int64_t exempt_until_ns, one_thread_until_ns;
} batch_text;

typedef struct loser {
    uint64_t key;
    uint32_t losses;
    pace slowest;
    int64_t until_ns;
} loser;

struct host_transactions {
    open_transaction open[OPEN_MAX];
    loser losers[LOSERS_MAX];
    batch_text texts[TEXTS_MAX];
    uint64_t arrivals;
    host_runner *last_home; /* of a step that wrote */
    int64_t last_home_pid;
    pf_id holder; /* of the turn */
    uint64_t branch;
    int64_t until_ns;         /* 0: the turn is free */
    int64_t end_ns, pause_ns; /* its limits */
    int64_t held_ns;          /* when it was last seen taken */
};

/* Cheap transactions end without notice, so a millisecond of work counts as much as a second of recency. */
static int64_t value_of(const open_transaction *entry)
{
    return entry->used_ns + 1000 * entry->spent_ns;
}

/* A new entry replaces the least valuable. */
static open_transaction *entry_of(struct host_transactions *all, const pf_id *id)
{
    open_transaction *oldest = all->open;
    for (open_transaction *each = all->open; each < all->open + OPEN_MAX; each++) {
        if (each->used_ns && pf_id_equal(&each->id, id))
            return each;
        oldest = value_of(each) < value_of(oldest) ? each : oldest;
    }
    *oldest = (open_transaction){.id = *id, .used_ns = pf_monotonic_ns()};
    return oldest;
}

/* If the key has none, the entry that expires first. */
static loser *find_loser(struct host_transactions *all, uint64_t key)
{
    loser *first = all->losers;
    for (loser *each = all->losers; each < all->losers + LOSERS_MAX; each++) {
        if (each->key == key)
            return each;
        first = each->until_ns < first->until_ns ? each : first;
    }
    return first;
}

static uint32_t losses_of(struct host_transactions *all, uint64_t key)
{
    const loser *found = find_loser(all, key);
    return found->key == key && found->until_ns > pf_schedule_ns() ? found->losses : 0;
}

static int64_t longer(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static int64_t shorter(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static pace pace_of(struct host_transactions *all, uint64_t key)
{
    return losses_of(all, key) > 0 ? find_loser(all, key)->slowest : (pace){0};
}

static int64_t turn_limit(int64_t taken_ns, int64_t most)
{
    return shorter(HOST_TURN_NS + 2 * taken_ns, most * HOST_TURN_NS);
}

/* It is remembered until an equally slow retry has lost too. */
static void add_loss(struct host_transactions *all, uint64_t key, pace taken)
{
    const uint32_t earlier = losses_of(all, key), losses = earlier + (earlier < LOSSES_MAX);
    const pace known = pace_of(all, key);
    const pace slowest = {longer(known.total_ns, taken.total_ns), longer(known.pause_ns, taken.pause_ns)};
    *find_loser(all, key) = (loser){key, losses, slowest, pf_schedule_ns() + losses * HOST_LOSS_NS + taken.total_ns};
}

/* ---- batches ---- */

/* A new entry replaces the least recently used. */
static batch_text *text_of(struct host_transactions *all, const open_transaction *own)
{
    batch_text *found = all->texts;
    for (batch_text *each = all->texts; each < all->texts + TEXTS_MAX && found->key != own->keys[BY_TEXT]; each++)
        if (each->key == own->keys[BY_TEXT] || each->used_ns < found->used_ns)
            found = each;
    if (found->key != own->keys[BY_TEXT])
        *found = (batch_text){.key = own->keys[BY_TEXT]};
    found->used_ns = pf_monotonic_ns();
    return found;
}

/* The last batch of a load may have few rows, so one of the two is enough. */
static bool is_rival(const open_transaction *other, const open_transaction *own)
{
    return other->used_ns && other->keys[BY_TEXT] == own->keys[BY_TEXT] && other->arrival < own->arrival &&
           (other->is_batch || own->is_batch);
}

/* When the last rival will have paused for too long; 0: there is none. */
static int64_t rivals_awaited_until(struct host_transactions *all, const open_transaction *own, int64_t now_ns)
{
    int64_t last_ns = 0;
    for (const open_transaction *each = all->open; each < all->open + OPEN_MAX; each++)
        if (is_rival(each, own))
            last_ns = longer(last_ns, each->is_busy ? INT64_MAX : pf_schedule_at(each->used_ns));
    if (last_ns == 0)
        return 0;
    const batch_text *text = text_of(all, own);
    if (text->exempt_until_ns > now_ns || (!own->has_overlapped && text->one_thread_until_ns > now_ns))
        return 0;
    if (last_ns == INT64_MAX)
        return last_ns;
    return last_ns + (own->has_overlapped ? HOST_TURN_NS : HOST_RIVAL_PAUSE_NS);
}

static void admit_first_write(struct host_transactions *all, open_transaction *own, host_job *job)
{
    const int64_t now_ns = pf_schedule_ns();
    own->is_batch = job->step.is_batch;
    for (open_transaction *each = all->open; each < all->open + OPEN_MAX; each++)
        if (each->is_busy && is_rival(each, own))
            each->has_overlapped = own->has_overlapped = true;
    const int64_t until_ns = rivals_awaited_until(all, own, now_ns);
    job->step.rivals_until_ns = until_ns > now_ns ? until_ns : 0;
}

static int64_t batch_deadline(const host_job *job)
{
    int64_t wait_ns = HOST_BATCH_WAIT_NS;
    if (job->statement.deadline_ns)
        wait_ns = shorter(wait_ns, (job->statement.deadline_ns - job->submitted_ns) / 4);
    return pf_schedule_at(job->submitted_ns) + wait_ns;
}

static void review_wait(host_job *job, int64_t now_ns)
{
    struct host_transactions *all = job->graph->transactions;
    const open_transaction *own = entry_of(all, &job->step.transaction);
    const int64_t awaited_ns = rivals_awaited_until(all, own, now_ns);
    const int64_t until_ns = shorter(awaited_ns, batch_deadline(job));
    const bool has_room = job->graph->queued <= job->graph->config.queue / 2;
    job->step.rivals_until_ns = until_ns > now_ns && has_room ? until_ns : 0;
    /* An abandoned transaction stays listed, but has not delayed a job that came after its limit. */
    const bool has_waited_in_vain = awaited_ns > pf_schedule_at(job->submitted_ns) && awaited_ns <= now_ns;
    if (!has_waited_in_vain)
        return;
    if (own->has_overlapped)
        text_of(all, own)->exempt_until_ns = now_ns + HOST_EXEMPT_NS;
    else
        text_of(all, own)->one_thread_until_ns = now_ns + HOST_EXEMPT_NS;
}

static void note_batch_end(struct host_transactions *all, const open_transaction *own, const host_job *last)
{
    batch_text *text = text_of(all, own);
    const int64_t work_ns = own->spent_ns + pf_schedule_between(last->submitted_ns, last->ended_ns);
    text->excess_idle_ns = shorter(longer(0, text->excess_idle_ns + own->idle_ns - work_ns), HOST_TURN_NS);
    if (text->excess_idle_ns == HOST_TURN_NS)
        text->exempt_until_ns = pf_schedule_ns() + HOST_EXEMPT_NS;
}

/* ---- steps ---- */

void host_step_admit(host_job *job)
{
    host_graph *graph = job->graph;
    host_step *step = &job->step;
    if (step->kind == HOST_NO_STEP ||
        (!graph->transactions && !(graph->transactions = calloc(1, sizeof *graph->transactions))))
        return;
    open_transaction *own = entry_of(graph->transactions, &step->transaction);
    const int64_t pause_ns = longer(0, pf_schedule_between(own->used_ns, job->submitted_ns));
    own->pause_ns = longer(own->pause_ns, pause_ns);
    own->idle_ns += pause_ns;
    own->is_busy = true;
    if (host_has_turn(job))
        graph->transactions->until_ns = graph->transactions->end_ns;
    if (step->kind == HOST_FIRST_STEP) {
        memcpy(own->keys, step->keys, sizeof own->keys);
        own->expected = pace_of(graph->transactions, step->keys[BY_PARAMETERS]);
        if (own->expected.total_ns == 0)
            own->expected = pace_of(graph->transactions, step->keys[BY_TEXT]);
        step->wants_turn = step->at_head && graph->mode != HOST_SINGLE &&
                           !host_has_turn(job) && /* in that mode, waiting would get others refused */
                           (losses_of(graph->transactions, step->keys[BY_PARAMETERS]) > 0 ||
                            losses_of(graph->transactions, step->keys[BY_TEXT]) > 1);
        own->arrival = ++graph->transactions->arrivals;
        if (!job->reads && step->at_head && graph->mode != HOST_SINGLE && !host_has_turn(job))
            admit_first_write(graph->transactions, own, job);
    }
    const int64_t store_ns = pf_is_s3_url(graph->config.path) ? HOST_STORE_EXTRA_NS : 0;
    step->home = step->resumes ? own->home : NULL;
    step->home_pid = own->home_pid;
    step->home_until_ns = pf_schedule_at(job->submitted_ns) + HOST_HOME_WAIT_NS + store_ns + 2 * own->spent_ns;
    if (own->spent_ns > HOST_GROUP_WORK_NS + store_ns)
        job->group = 0;
    if (store_ns > 0 && step->kind < HOST_COMMIT && !step->resumes && !job->reads) {
        step->home = graph->transactions->last_home;
        step->home_pid = graph->transactions->last_home_pid;
        step->home_until_ns = pf_schedule_at(job->submitted_ns) + HOST_SHARE_WAIT_NS;
    }
}

host_runner *host_step_home(const host_job *job)
{
    host_runner *home = job->step.home;
    const bool lives = home && home->graph == job->graph && home->stays && home->child.pid == job->step.home_pid &&
                       (home->state == HOST_RUNNER_IDLE || home->state == HOST_RUNNER_BUSY);
    return lives ? home : NULL;
}

static void announce_move(host_moves *moves, const open_transaction *moved)
{
    moves->items[moves->count % HOST_MOVES] = (struct host_move){moved->id, moved->home_pid};
    moves->count++;
}

void host_step_ended(const host_job *job)
{
    struct host_transactions *all = job->graph->transactions;
    const host_step *step = &job->step;
    if (step->kind == HOST_NO_STEP || !all)
        return;
    open_transaction *own = entry_of(all, &step->transaction);
    own->began_ns = own->began_ns ? own->began_ns : job->started_ns;
    own->used_ns = job->ended_ns;
    own->is_busy = false;
    if (own->home && job->runner && job->runner->child.pid != own->home_pid)
        announce_move(&job->graph->shared->moves, own);
    if (host_has_turn(job))
        all->until_ns = shorter(all->end_ns, pf_schedule_at(job->ended_ns) + all->pause_ns);
    if (job->code == SLUICE_NOT_FOUND && step->resumes) { /* its client replays it */
        own->spent_ns = step->kind == HOST_COMMIT ? own->spent_ns : 0;
        return;
    }
    if (job->code == SLUICE_OK && step->kind < HOST_COMMIT && job->runner) {
        own->home = job->runner;
        own->home_pid = job->runner->child.pid;
        own->spent_ns += pf_schedule_between(job->runner->began_ns, job->ended_ns);
        if (!job->reads) {
            all->last_home = own->home;
            all->last_home_pid = own->home_pid;
        }
        return;
    }
    if (own->is_batch)
        note_batch_end(all, own, job);
    if (step->kind == HOST_COMMIT && job->code == SLUICE_WRITE_CONFLICT && own->keys[BY_TEXT]) {
        const pace taken = {pf_schedule_between(own->began_ns, job->ended_ns), own->pause_ns};
        add_loss(all, own->keys[BY_TEXT], taken);
        add_loss(all, own->keys[BY_PARAMETERS], taken);
    } else if (!host_has_turn(job) && losses_of(all, own->keys[BY_TEXT]) > 0) {
        find_loser(all, own->keys[BY_TEXT])->losses--;
    }
    all->until_ns = host_has_turn(job) ? 0 : all->until_ns;
    *own = (open_transaction){0};
}

/* ---- the turn ---- */

bool host_has_turn(const host_job *job)
{
    const struct host_transactions *all = job->graph->transactions;
    return all && all->until_ns && job->step.kind != HOST_NO_STEP && pf_id_equal(&all->holder, &job->step.transaction);
}

bool host_step_stands_aside(const host_job *job)
{
    return job->step.wants_turn || job->step.rivals_until_ns;
}

/* Do writes go before the turn of `next`? Those that the last turn has delayed do, so none waits for two turns. */
static bool has_earlier_write(const host_graph *graph, const host_job *next, int64_t now)
{
    const bool queued = graph->mode == HOST_QUEUED;
    for (const host_job *job = graph->queue; job; job = job->queued_next) {
        const bool writes = queued ? !job->reads && !job->low && !host_step_stands_aside(job)
                                   : job->commits && job->postponed_until_ns <= now;
        if (writes && (job->submitted_ns < next->submitted_ns || job->submitted_ns < graph->transactions->held_ns))
            return true;
    }
    return queued && graph->writing > 0;
}

/* Waiting must not fill the queue. */
void host_turn_pass(host_graph *graph, int64_t now)
{
    struct host_transactions *all = graph->transactions;
    for (host_job *job = graph->queue; job; job = job->queued_next)
        if (job->step.rivals_until_ns)
            review_wait(job, pf_schedule_at(now));
    if (all && all->until_ns)
        all->held_ns = now;
    if (!all || (all->until_ns > pf_schedule_at(now) && graph->queued < graph->config.queue))
        return;
    all->until_ns = 0;
    host_job *job = graph->queue;
    while (job && (!job->step.wants_turn || job->step.rivals_until_ns))
        job = job->queued_next;
    if (!job || has_earlier_write(graph, job, now))
        return;
    job->step.wants_turn = false;
    all->holder = job->step.transaction;
    all->branch = job->branch;
    const pace expected = entry_of(all, &all->holder)->expected;
    all->pause_ns = turn_limit(expected.pause_ns, PAUSE_MAX);
    all->until_ns = all->end_ns = pf_schedule_at(now) + turn_limit(expected.total_ns, TURN_MAX);
}

int64_t host_turn_held_until(const host_job *job)
{
    const host_graph *graph = job->graph;
    const struct host_transactions *all = graph->transactions;
    if (!all)
        return 0;
    if (job->step.rivals_until_ns)
        return job->step.rivals_until_ns;
    if (job->step.wants_turn)
        return all->until_ns ? all->until_ns : INT64_MAX;
    if (host_has_turn(job))
        return job->step.kind == HOST_FIRST_STEP && graph->committing > 0 ? all->until_ns : 0;
    const bool is_queued_load = graph->mode == HOST_QUEUED && !job->reads && job->lane == HOST_POOL;
    return is_queued_load || (job->commits && job->branch == all->branch) ? all->until_ns : 0;
}
