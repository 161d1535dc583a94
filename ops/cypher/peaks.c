/* See peaks.h. */
#include "ops/cypher/peaks.h"

#include "ops/summary.h"
#include "query/run/memory_report.h"

void op_put_peaks(st_json *json, const pf_peaks *peaks)
{
    op_put_object(json, "memory");
    op_put_number(json, "limit", peaks->limit);
    op_put_number(json, "peak", peaks->total);
    op_put_object(json, "consumers");
    for (pf_consumer consumer = 0; consumer < PF_CONSUMERS; consumer++) {
        op_put_object(json, pf_consumer_name(consumer));
        op_put_number(json, "peak", peaks->heap[consumer]);
        op_put_number(json, "spilled", peaks->mapped[consumer]);
        st_json_object_end(json);
    }
    st_json_object_end(json);
    st_json_object_end(json);
}

static sluice_status send_summary(op_call *call, const pf_peaks *peaks, sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;
    st_json_begin(&json, &text);
    st_json_object(&json);
    op_put_peaks(&json, peaks);
    st_json_object_end(&json);
    sluice_status status = st_json_end(&json, false, err);
    if (status == SLUICE_OK)
        status = op_send_summary(call, "summary", (const char *)text.data, text.length, false, err);
    pf_buffer_free(&text);
    return status;
}

/* `other` is omitted, with its prefix, if it is 0. */
static void print_peak(op_call *call, const char *name, uint64_t peak, const char *prefix, uint64_t other)
{
    char line[128];
    (void)snprintf(line, sizeof line, "memory: %s %s%s%s", name, qy_format_size(peak).text, other ? prefix : "",
                   other ? qy_format_size(other).text : "");
    op_on_info(call, line);
}

sluice_status op_report_peaks(op_call *call, const pf_peaks *peaks, bool as_summary, sluice_error *err)
{
    PF_TRY(pf_output_flush(call->out, err));
    print_peak(call, "peak", peaks->total, " of ", peaks->limit);
    for (pf_consumer consumer = 0; consumer < PF_CONSUMERS; consumer++)
        if (peaks->heap[consumer] || peaks->mapped[consumer])
            print_peak(call, pf_consumer_name(consumer), peaks->heap[consumer], ", spilled ", peaks->mapped[consumer]);
    return as_summary ? send_summary(call, peaks, err) : SLUICE_OK;
}
