/* A member's encoded plans (coord/queue/encoder.h). The counts here affect only speed. */
#include "coord/queue/encoder.h"
#include "coord/stages/encoded_plan.h"
#include "platform/check.h"
#include "platform/process/process.h"
#include "platform/test_switch.h"
#include "store/read/empty_snapshot.h"

#define PAUSE_OFFERS 64u
/* Members that share a processor have cold caches. Each then spends about five times what it saves its leader, so more than
 * five of them must work at once. */
#define MANY_PROCESSORS 8u

/* Builds with failpoints do not count, so that tests take the same path on every machine. */
static unsigned count_processors(void)
{
    if (SLUICE_FAILPOINTS)
        return (unsigned)pf_test_switch("SLUICE_TEST_QUEUE_PROCESSORS", MANY_PROCESSORS);
    return pf_processors();
}

bool co_encoding_pays(co_encoder *encoder, uint32_t guests)
{
    if (encoder->processors == 0)
        encoder->processors = count_processors();
    return encoder->processors > guests || encoder->processors >= MANY_PROCESSORS;
}

static void forget_schema(co_encoder *encoder)
{
    st_view_free(encoder->empty);
    encoder->empty = NULL;
}

static sluice_status read_schema(co_encoder *encoder, const co_run *run, sluice_error *err)
{
    st_snapshot *head = NULL;
    PF_TRY(st_snapshot_open_base(run->write.graph, run->request.branch, &head, err));
    const sluice_status status = st_view_make_empty(st_snapshot_view(head), &encoder->empty, err);
    st_snapshot_close(head);
    return status;
}

/* The plan is made like a guest's, in a run of its own. */
static sluice_status encode(co_encoder *encoder, const co_run *run, sluice_error *err)
{
    if (!encoder->empty)
        PF_TRY(read_schema(encoder, run, err));
    co_run draft = {.write = {.graph = run->write.graph,
                              .request = &run->request,
                              .executor = run->write.executor,
                              .arena = encoder->arena,
                              .row_records = true},
                    .request = run->request,
                    .adapter = run->adapter,
                    .is_guest = true};
    sluice_status status;
    PF_GOTO(status, done, st_snapshot_open_empty(run->write.graph, encoder->empty, &draft.write.base, err));
    PF_GOTO(status, done, co_run_plan_text(&draft, err));
    status = co_plan_encode_offer(&draft.write, &encoder->plan, err);
done:
    co_run_drop_plan(&draft);
    encoder->arena = draft.write.arena;
    return status;
}

void co_encoder_encode(co_encoder *encoder, const co_run *run)
{
    encoder->plan.length = 0;
    if (!encoder->is_wanted || !run->adapter->plans_without_rows)
        return;
    if (encoder->pause > 0) {
        encoder->pause--;
        return;
    }
    if (encode(encoder, run, NULL) == SLUICE_OK) {
        encoder->failures = 0;
        return;
    }
    encoder->plan.length = 0;
    encoder->pause = PAUSE_OFFERS;
    /* The schema may have grown. Reading it follows the log, so a member that only updates does that ever more rarely. */
    encoder->failures++;
    if ((encoder->failures & (encoder->failures - 1)) == 0)
        forget_schema(encoder);
}

void co_encoder_advise(co_encoder *encoder, co_encoding_advice advice)
{
    encoder->is_wanted = advice != CO_ENCODING_UNWANTED;
    if (advice == CO_ENCODING_REFUTED)
        encoder->pause = PAUSE_OFFERS;
    if (advice == CO_ENCODING_OUTDATED)
        forget_schema(encoder);
}

void co_encoder_free(co_encoder *encoder)
{
    st_view_free(encoder->empty);
    pf_arena_free(&encoder->arena);
    pf_buffer_free(&encoder->plan);
    *encoder = (co_encoder){0};
}
