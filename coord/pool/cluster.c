/*
 * Batches and their results (cluster.h). Both are JSON:
 *
 *   {"format":FORMAT,"release":"0.7.0","plan":ID,"base":ID,"body":BASE64,"digest":SHA-256,"signature":SHA-256}
 *
 * A body is a sequence of items (result.h) that begins with a batch_head. In a batch, a reference to the list of shared
 * files follows. In a result, the error follows. If it is empty, the batch's progress and the entries of the files that it
 * wrote follow.
 *
 * The digest is of the body, and the signature of the secret and the digest. The secret ends with the attempt. A result
 * that a worker could not sign therefore has only its head, as both texts of the summaries do.
 */
#include "coord/pool/cluster.h"
#include "coord/files/lease.h"
#include "coord/targets/summary.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/failpoint.h"
#include "platform/process/memory.h"
#include "store/bucket/bucket.h"
#include "store/value/scalar.h"

#define SUMMARIES 0u /* instead of the number of a phase, whose id is never 0 */

const co_input co_description_input = {.name = "description", .limit = CO_INPUTS_MAX};

typedef struct batch_head { /* without padding: heads are compared as bytes */
    pf_id graph, attempt;
    uint64_t round;       /* random */
    uint64_t secret;      /* its number */
    uint64_t memory;      /* the driver's share, by which all processes size the tasks */
    uint64_t incarnation; /* of the branch, for SUMMARIES */
    uint32_t purges;      /* likewise: 1 for co_summaries_purge */
    uint32_t kind, description, phase, first, count;
} batch_head;

typedef struct batch_progress {
    uint64_t rows, bytes;
} batch_progress;

/* ---- texts ---- */

typedef struct text_kind {
    const char *format, *invalid;
} text_kind;
static const text_kind batch_text = {"sluice-task/1", "this is not a task of a distributed job"};
static const text_kind result_text = {"sluice-task-result/1", "this is not the result of a task"};

typedef struct message {
    batch_head head;
    pf_id plan, base;
    pf_sha256 digest, signature; /* as decoded */
    pf_buffer body;
    co_result rest; /* of the body, after the head */
} message;

/* The signed bytes have a fixed length, so a signature cannot be extended. */
static pf_sha256 sign(const pf_sha256 *secret, const pf_sha256 *digest)
{
    const pf_sha256 both[] = {*secret, *digest};
    return pf_sha256_of(both, sizeof both);
}

static bool is_signed(const message *got, const pf_sha256 *secret)
{
    const pf_sha256 expected = sign(secret, &got->digest);
    return pf_sha256_equal(&expected, &got->signature);
}

/* Appends the text of message->body, and a NUL that does not count. */
static sluice_status encode(const text_kind *kind, const char *release, const message *sent, const pf_sha256 *secret,
                            pf_buffer *text, sluice_error *err)
{
    const pf_sha256 digest = pf_sha256_of(sent->body.data, sent->body.length), signature = sign(secret, &digest);
    char *base64 = NULL;
    st_json json;

    PF_TRY(PF_NEW(base64, (sent->body.length + 2) / 3 * 4 + 1, err));
    st_json_begin(&json, text);
    st_json_object(&json);
    st_json_named_text(&json, "format", kind->format);
    st_json_named_text(&json, "release", release);
    st_json_name(&json, "plan");
    st_json_id(&json, &sent->plan);
    st_json_name(&json, "base");
    st_json_id(&json, &sent->base);
    st_json_name(&json, "body");
    st_json_bytes_text(&json, base64, st_format_base64(sent->body.data, sent->body.length, base64));
    st_json_name(&json, "digest");
    st_json_sha256(&json, &digest);
    st_json_name(&json, "signature");
    st_json_sha256(&json, &signature);
    st_json_object_end(&json);
    free(base64);
    PF_TRY(st_json_end(&json, false, err));
    PF_TRY(pf_buffer_reserve(text, 1, err));
    text->data[text->length] = '\0';
    return SLUICE_OK;
}

static sluice_status read_message(const text_kind *kind, const char *release, const cJSON *document, message *got,
                                  sluice_error *err)
{
    const char *sender = NULL, *base64 = NULL;
    const uint64_t head_length = sizeof got->head;

    PF_TRY(st_json_check_format(document, kind->format, err));
    PF_TRY(st_json_get_text(document, "release", &sender, err));
    if (strcmp(sender, release) != 0) {
        pf_fail_private(err, SLUICE_UNSUPPORTED_FORMAT, "the driver and a worker are of different releases",
                        "the driver and a worker are of different releases: %.32s and %s", sender, release);
        pf_hint(err, "install the same release on all machines, or run it without workers");
        return SLUICE_UNSUPPORTED_FORMAT;
    }
    PF_TRY(st_json_get_id(document, "plan", &got->plan, err));
    PF_TRY(st_json_get_id(document, "base", &got->base, err));
    PF_TRY(st_json_get_text(document, "body", &base64, err));
    PF_TRY(st_json_get_sha256(document, "digest", &got->digest, err));
    PF_TRY(st_json_get_sha256(document, "signature", &got->signature, err));
    PF_TRY(pf_buffer_reserve(&got->body, strlen(base64) + 1, err));
    if (st_parse_base64(base64, strlen(base64), got->body.data, &got->body.length) != ST_PARSE_OK)
        return SLUICE_CORRUPT;
    const pf_sha256 found = pf_sha256_of(got->body.data, got->body.length);
    if (!pf_sha256_equal(&got->digest, &found) || got->body.length < sizeof head_length + head_length ||
        memcmp(got->body.data, &head_length, sizeof head_length) != 0)
        return SLUICE_CORRUPT;
    got->rest = (co_result){got->body.data, got->body.length};
    co_take_copy(&got->rest, &got->head, sizeof got->head);
    return SLUICE_OK;
}

/* The caller frees the body, also on failure. */
static sluice_status decode(const text_kind *kind, const char *release, const char *text, message *ret_message,
                            sluice_error *err)
{
    cJSON *document = NULL;

    *ret_message = (message){0};
    sluice_status status = st_json_parse(text, strlen(text), &document, err);
    if (status == SLUICE_OK)
        status = read_message(kind, release, document, ret_message, err);
    st_json_free(document);
    return status == SLUICE_CORRUPT ? pf_fail(err, SLUICE_USAGE, "%s", kind->invalid) : status;
}

static sluice_status fail_ended(sluice_error *err)
{
    pf_fail(err, SLUICE_FENCED, "the load of this ticket has ended");
    pf_details(err, "{\"load_open\":false}");
    return SLUICE_FENCED;
}

static sluice_status fail_job_ended(co_cluster_kind kind, sluice_error *err)
{
    if (kind == CO_CLUSTER_LOAD)
        return fail_ended(err);
    pf_fail(err, SLUICE_FENCED, "a worker found that the job has ended");
    pf_hint(err, "gc may have evicted its lease, or the worker opened a copy of the graph; run it again");
    return SLUICE_FENCED;
}

static bool names_plan(const message *got, const pf_id *plan, const pf_id *base)
{
    return pf_id_equal(&got->plan, plan) && pf_id_equal(&got->base, base);
}

/* ---- the driver ---- */

typedef struct batch_round {
    co_cluster *cluster;
    pf_id plan, base;
    uint32_t count;
    struct pending {
        batch_head head;
        pf_buffer text;
        bool done;
    } batches[CO_BATCHES_MAX];
    uint32_t failed; /* the first batch that has failed, or CO_BATCHES_MAX */
    sluice_error failure;
} batch_round;

static sluice_status add_batch(batch_round *round, const batch_head *head, const pf_buffer *files, sluice_error *err)
{
    struct pending *batch = &round->batches[round->count++];
    message sent = {.plan = round->plan, .base = round->base};
    sluice_status status;

    batch->head = *head;
    PF_GOTO(status, done, co_put(&sent.body, head, sizeof *head, err));
    PF_GOTO(status, done, pf_buffer_append(&sent.body, files->data, files->length, err));
    status = encode(&batch_text, round->cluster->scheduler.release, &sent, &round->cluster->secret, &batch->text, err);
done:
    pf_buffer_free(&sent.body);
    return status;
}

static void advance(void *context, uint64_t rows, uint64_t bytes)
{
    const wk_executor *inner = ((const co_cluster *)context)->inner;
    inner->advance(inner->context, rows, bytes);
}

static sluice_status take_success(co_cluster *cluster, co_result rest, sluice_error *err)
{
    batch_progress progress;

    co_take_copy(&rest, &progress, sizeof progress);
    if (progress.rows > 0 || progress.bytes > 0)
        advance(cluster, progress.rows, progress.bytes);
    return co_exchange_take(&cluster->exchange, rest, err);
}

static sluice_status take_result(batch_round *round, message *got, sluice_error *err)
{
    uint32_t at = 0;

    while (at < round->count && memcmp(&round->batches[at].head, &got->head, sizeof got->head) != 0)
        at++;
    if (at == round->count || !names_plan(got, &round->plan, &round->base)) { /* invariant 2 */
        pf_fail(err, SLUICE_USAGE, "a result is of another plan or phase than its task");
        pf_hint(err, "return only the results of the tasks that the same call was given");
        return SLUICE_USAGE;
    }
    if (round->batches[at].done)
        return SLUICE_OK;
    round->batches[at].done = true;
    if (got->head.phase == SUMMARIES) /* there may be no secret, so nothing more is read */
        return SLUICE_OK;
    if (got->rest.length == 0)
        return fail_job_ended(round->cluster->kind, err);
    if (!is_signed(got, &round->cluster->secret)) /* invariant 4 */
        return pf_fail(err, SLUICE_USAGE, "%s", result_text.invalid);
    const co_result failure = co_take(&got->rest);
    if (failure.length == 0)
        return take_success(round->cluster, got->rest, err);
    PF_ALWAYS(failure.length == sizeof round->failure);
    if (at < round->failed) {
        round->failed = at;
        memcpy(&round->failure, failure.data, failure.length);
    }
    return SLUICE_OK;
}

static bool is_cancelled(void *context)
{
    const wk_executor *inner = ((const co_cluster *)context)->inner;
    return inner->cancelled && inner->cancelled(inner->context);
}

/* Sends the batches that have no result. *ret_sent false: there are none. */
static sluice_status send_pending(batch_round *round, bool may_send, bool *ret_sent, sluice_error *err)
{
    const co_scheduler *scheduler = &round->cluster->scheduler;
    const char *texts[CO_BATCHES_MAX], *results[CO_BATCHES_MAX] = {0};
    size_t count = 0;

    for (uint32_t i = 0; i < round->count; i++)
        if (!round->batches[i].done)
            texts[count++] = (const char *)round->batches[i].text.data;
    *ret_sent = count > 0;
    if (count == 0)
        return SLUICE_OK;
    if (!may_send) {
        pf_fail(err, SLUICE_IO, "%zu tasks have no result after %u tries", count, WK_TASK_TRIES);
        pf_hint(err, "find out why the workers fail, and try again");
        return SLUICE_IO;
    }
    if (is_cancelled(round->cluster) || !scheduler->map(scheduler->context, texts, count, results))
        return pf_fail(err, SLUICE_CANCELLED, "cancelled before the workers had run all tasks");
    for (size_t i = 0; i < count; i++) {
        message got;
        if (!results[i])
            continue;
        sluice_status status = decode(&result_text, scheduler->release, results[i], &got, err);
        if (status == SLUICE_OK)
            status = take_result(round, &got, err);
        pf_buffer_free(&got.body);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

static sluice_status finish_round(batch_round *round, sluice_error *err)
{
    bool sent = true;

    for (unsigned tries = 0; sent && round->failed == CO_BATCHES_MAX; tries++)
        PF_TRY(send_pending(round, tries < WK_TASK_TRIES, &sent, err));
    if (round->failed == CO_BATCHES_MAX)
        return SLUICE_OK;
    if (err)
        *err = round->failure;
    return round->failure.code;
}

/* An earlier plan may have left the results. */
static sluice_status has_results(const co_cluster *cluster, const batch_head *head, bool *ret_all, sluice_error *err)
{
    char name[WK_SPOOL_NAME];

    *ret_all = head->phase != SUMMARIES;
    for (uint32_t i = 0; *ret_all && i < head->count; i++) {
        co_result_name(cluster->runner, co_job_phase(cluster->job, head->phase), head->first + i, name);
        PF_TRY(wk_spool_has(&cluster->runner->spool, name, ret_all, err));
    }
    return SLUICE_OK;
}

/* Neighbouring tasks tend to read the same files, so a batch is a range. */
static sluice_status run_round(co_cluster *cluster, batch_head head, uint32_t tasks, const pf_buffer *files,
                               sluice_error *err)
{
    co_plan_name name = {0}; /* summaries belong to no plan */
    const uint64_t batches = tasks < CO_BATCHES_MAX ? tasks : CO_BATCHES_MAX;
    batch_round *round = NULL;
    sluice_status status;

    if (head.phase != SUMMARIES && cluster->name_plan)
        name = cluster->name_plan(cluster->runner->context);
    PF_TRY(PF_NEW(round, 1, err));
    round->cluster = cluster;
    round->plan = name.commit;
    round->base = name.base;
    round->failed = CO_BATCHES_MAX;
    head.graph = *st_graph_id(cluster->runner->graph);
    head.attempt = cluster->runner->attempt.id;
    head.round = pf_random_u64();
    head.secret = cluster->secret_number;
    head.memory = pf_memory_part(1, 0, UINT64_MAX);
    head.kind = cluster->kind;
    head.description = name.description;
    for (uint64_t i = 0; i < batches; i++) {
        bool finished = false;
        head.first = (uint32_t)(i * tasks / batches);
        head.count = (uint32_t)((i + 1) * tasks / batches) - head.first;
        PF_GOTO(status, done, has_results(cluster, &head, &finished, err));
        if (!finished)
            PF_GOTO(status, done, add_batch(round, &head, files, err));
    }
    status = finish_round(round, err);
done:
    for (uint32_t i = 0; i < round->count; i++)
        pf_buffer_free(&round->batches[i].text);
    free(round);
    return status;
}

/* Stores what all batches of the job need. */
static sluice_status prepare_rounds(co_cluster *cluster, sluice_error *err)
{
    const uint64_t number = pf_random_u64() | 1;

    if (!cluster->name_plan)
        PF_TRY(co_input_add(cluster->runner, &co_description_input, cluster->description.data,
                            cluster->description.length, &(uint32_t){0}, err));
    pf_random_bytes(&cluster->secret, sizeof cluster->secret);
    PF_TRY(co_secret_put(&cluster->runner->spool, number, &cluster->secret, err));
    cluster->secret_number = number;
    return SLUICE_OK;
}

static sluice_status run_phase(void *context, uint32_t phase, uint32_t count, sluice_error *err)
{
    co_cluster *cluster = context;
    pf_buffer files = {0};
    sluice_status status;

    if (cluster->secret_number == 0)
        PF_TRY(prepare_rounds(cluster, err));
    PF_GOTO(status, done, co_exchange_share(&cluster->exchange, err));
    PF_GOTO(status, done, co_exchange_put_list(&cluster->exchange, &files, err));
    PF_GOTO(status, done, run_round(cluster, (batch_head){.phase = phase & ~WK_PHASE_ANEW}, count, &files, err));
    status = PF_FAILPOINT(CLUSTER_AFTER_ROUND, err);
done:
    pf_buffer_free(&files);
    return status;
}

static sluice_status run_summaries(co_cluster *cluster, uint64_t incarnation, bool purges)
{
    const batch_head head = {.phase = SUMMARIES, .incarnation = incarnation, .purges = purges};

    PF_TRY(run_round(cluster, head, 1, &(pf_buffer){0}, NULL));
    return st_bucket_refresh(st_graph_volume(cluster->runner->graph), NULL);
}

static bool summarize(void *cluster, uint64_t incarnation)
{
    return run_summaries(cluster, incarnation, false) == SLUICE_OK;
}

void co_cluster_purge_summaries(const co_scheduler *scheduler, st_graph *graph, uint64_t incarnation)
{
    co_cluster cluster = {.scheduler = *scheduler, .runner = &(co_runner){.graph = graph}, .inner = &(wk_executor){0}};
    (void)run_summaries(&cluster, incarnation, true); /* else the caller does all the work */
}

static void replace_executor(void *context, co_runner *runner)
{
    co_cluster *cluster = context;
    wk_executor *inner = runner->executor;

    PF_ASSERT(!cluster->job->graph_path && !inner->gates && !inner->allowed);
    cluster->runner = runner;
    cluster->inner = inner;
    cluster->executor = (wk_executor){.context = cluster,
                                      .workers = cluster->workers ? cluster->workers : inner->workers,
                                      .run = run_phase,
                                      .advance = advance,
                                      .epoch = inner->epoch,
                                      .cancelled = is_cancelled,
                                      .summarize = summarize};
    runner->executor = &cluster->executor;
    co_exchange_open(&cluster->exchange, runner->graph, &runner->spool, false);
}

void co_cluster_attach(co_cluster *cluster, co_job *job)
{
    cluster->job = job;
    job->choose_executor = replace_executor;
    job->executor_context = cluster;
}

void co_cluster_close(co_cluster *cluster)
{
    co_exchange_close(&cluster->exchange);
    pf_buffer_free(&cluster->description);
}

/* ---- a worker ---- */

struct co_batch {
    co_job_answer answer; /* first: the job's `lead` gets its address */
    message given;
    const co_cluster_worker *worker;
    st_graph *graph;
    batch_progress progress;
    co_attempt attempt; /* the driver's; on an object store, one of its own for the spool */
    pf_sha256 secret;   /* zeroed until it is read */
    co_exchange exchange;
    size_t taken; /* bytes of the exchange's list that came from the driver */
    const co_job *job;
    co_adopt_fn *adopt;
    co_name_plan_fn *name_plan;
};

static sluice_status find_lease(void *context, const pf_id *attempt, int64_t taken_us, sluice_error *err)
{
    (void)taken_us, (void)err;
    return pf_id_equal(attempt, context) ? SLUICE_ALREADY_EXISTS : SLUICE_OK;
}

sluice_status co_cluster_join(st_graph *graph, const pf_id *id, co_attempt *ret_attempt, sluice_error *err)
{
    pf_id wanted = *id;
    sluice_status status;

    if (st_graph_in_bucket(graph)) {
        status = co_leases_list(graph, find_lease, &wanted, err);
        status = status == SLUICE_ALREADY_EXISTS ? SLUICE_OK : status == SLUICE_OK ? SLUICE_NOT_FOUND : status;
    } else {
        status = co_attempt_join(graph, id, ret_attempt, err);
    }
    return status == SLUICE_NOT_FOUND ? fail_ended(err) : status;
}

static sluice_status run_tasks(void *context, void *answer, sluice_error *err)
{
    co_runner *runner = context;
    const co_batch *batch = answer;
    const batch_head *head = &batch->given.head;
    const wk_executor *executor = runner->executor;

    runner->spool.attempt = head->attempt; /* invariant 3 */
    if (batch->adopt)
        PF_TRY(batch->adopt(context, head->description, err));
    for (uint32_t i = 0; i < head->count; i++) {
        if (executor->cancelled(executor->context))
            return pf_fail(err, SLUICE_CANCELLED, "a worker's task was cancelled");
        PF_TRY(co_job_task(batch->job, runner, head->phase, head->first + i, err));
    }
    const co_plan_name name = batch->name_plan ? batch->name_plan(context) : (co_plan_name){0};
    return names_plan(&batch->given, &name.commit, &name.base)
               ? SLUICE_OK
               : pf_fail(err, SLUICE_USAGE, "a task names another plan or base than the job has");
}

static void note_progress(void *context, const wk_progress *progress, int64_t elapsed_ms)
{
    (void)elapsed_ms;
    ((co_batch *)context)->progress = (batch_progress){progress->rows, progress->bytes};
}

static bool is_batch_cancelled(void *context)
{
    const co_cluster_worker *worker = ((const co_batch *)context)->worker;
    return worker->cancelled && worker->cancelled(worker->context);
}

sluice_status co_batch_run(co_batch *batch, co_job *job, co_adopt_fn *adopt, co_name_plan_fn *name_plan,
                           sluice_error *err)
{
    const co_job_type *own = job->type;
    co_job_type type = *own;

    type.lead = run_tasks;
    job->type = &type; // cppcheck-suppress autoVariables
    job->graph = batch->graph;
    job->borrowed = &batch->attempt.id;
    job->pool = (co_pool_options){.progress_context = batch, .progress = note_progress};
    job->cancelled = is_batch_cancelled;
    batch->job = job;
    batch->adopt = adopt;
    batch->name_plan = name_plan;
    sluice_status status = co_job_run(job, &batch->answer, err);
    co_attempt_leave(&job->attempt);
    job->type = own;
    return status;
}

static wk_spool spool_of(const co_batch *batch)
{
    wk_spool spool = co_attempt_spool(batch->graph, &batch->attempt);
    spool.attempt = batch->given.head.attempt;
    return spool;
}

/* Joins the attempt, and checks invariant 4. *ret_open false: the job has ended. */
static sluice_status admit(co_batch *batch, bool *ret_open, sluice_error *err)
{
    const sluice_status status = co_cluster_join(batch->graph, &batch->given.head.attempt, &batch->attempt, err);
    const wk_spool spool = spool_of(batch);

    *ret_open = false;
    if (status == SLUICE_FENCED) {
        pf_error_clear(err);
        return SLUICE_OK;
    }
    PF_TRY(status);
    PF_TRY(co_secret_get(&spool, batch->given.head.secret, &batch->secret, ret_open, err));
    return *ret_open && !is_signed(&batch->given, &batch->secret) ? pf_fail(err, SLUICE_USAGE, "%s", batch_text.invalid)
                                                                  : SLUICE_OK;
}

static sluice_status serve_phase(co_batch *batch, co_serve_fn *serve, sluice_error *err)
{
    const batch_head *head = &batch->given.head;
    pf_buffer buffer = {0};
    co_result description;
    sluice_status status;

    if (pf_memory_part(1, 0, UINT64_MAX) != head->memory)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a worker has less memory than the driver planned its tasks for");
    if (st_graph_in_bucket(batch->graph))
        PF_TRY(co_attempt_make(batch->graph, &batch->attempt, err));
    const wk_spool spool = spool_of(batch);
    co_exchange_open(&batch->exchange, batch->graph, &spool, true);
    PF_GOTO(status, done, co_exchange_take_list(&batch->exchange, batch->given.rest, err));
    batch->taken = batch->exchange.list.length;
    PF_GOTO(status, done, co_input_read(&spool, &co_description_input, head->description, &buffer, &description, err));
    PF_GOTO(status, done, serve(batch->graph, batch, description, err));
    PF_GOTO(status, done, co_exchange_share(&batch->exchange, err));
    status = PF_FAILPOINT(CLUSTER_AFTER_TASKS, err);
done:
    pf_buffer_free(&buffer);
    return status;
}

/* Appends the rest of the result's body. */
static sluice_status serve_batch(co_batch *batch, co_serve_fn *const *serve, pf_buffer *body, sluice_error *err)
{
    const batch_head *head = &batch->given.head;
    const pf_buffer *list = &batch->exchange.list;
    sluice_error failure = {0};
    bool is_open = false;

    if (head->phase != SUMMARIES)
        PF_TRY(admit(batch, &is_open, err));
    else if (head->purges)
        (void)co_summaries_purge(batch->graph, head->incarnation, NULL); /* the driver repeats it */
    else
        co_summaries_update_branch(batch->graph, head->incarnation);
    if (!is_open)
        return SLUICE_OK;
    PF_ALWAYS(head->kind < CO_CLUSTER_KINDS); /* it is signed */
    const uint64_t advised = pf_memory_advise(head->memory);
    failure.code = serve_phase(batch, serve[head->kind], &failure);
    (void)pf_memory_advise(advised);
    sluice_status status = co_put(body, &failure, failure.code == SLUICE_OK ? 0 : sizeof failure, err);
    if (status == SLUICE_OK && failure.code == SLUICE_OK)
        status = co_put(body, &batch->progress, sizeof batch->progress, err);
    if (status == SLUICE_OK && failure.code == SLUICE_OK && list->length > batch->taken)
        status = pf_buffer_append(body, list->data + batch->taken, list->length - batch->taken, err);
    co_exchange_close(&batch->exchange);
    if (batch->attempt.lock && st_graph_in_bucket(batch->graph))
        (void)co_attempt_finish(batch->graph, &batch->attempt, NULL); /* else this machine's next attempt does */
    return status;
}

sluice_status co_cluster_serve(const co_cluster_worker *worker, co_serve_fn *const serve[CO_CLUSTER_KINDS],
                               const char *text, pf_buffer *result, sluice_error *err)
{
    co_batch batch = {.worker = worker, .graph = worker->graph};
    message reply = {0};
    sluice_status status;

    PF_GOTO(status, done, decode(&batch_text, worker->release, text, &batch.given, err));
    if (!pf_id_equal(&batch.given.head.graph, st_graph_id(batch.graph)))
        PF_GOTO(status, done, pf_fail(err, SLUICE_USAGE, "the task is for another graph"));
    reply.plan = batch.given.plan;
    reply.base = batch.given.base;
    PF_GOTO(status, done, co_put(&reply.body, &batch.given.head, sizeof batch.given.head, err));
    PF_GOTO(status, done, serve_batch(&batch, serve, &reply.body, err));
    status = encode(&result_text, worker->release, &reply, &batch.secret, result, err);
done:
    co_attempt_leave(&batch.attempt);
    pf_buffer_free(&reply.body);
    pf_buffer_free(&batch.given.body);
    return status;
}
