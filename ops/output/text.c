#include "ops/output/text.h"
#include "platform/files/terminal_text.h"
#include "store/format/utf8.h"
#include "store/value/calendar.h"
#include <stdio.h>

void op_time_text(int64_t microseconds, char ret_text[OP_TIME_TEXT])
{
    int64_t day_us = INT64_C(86400000000);
    int64_t days = microseconds / day_us;
    int64_t rest = microseconds % day_us;
    if (rest < 0) {
        rest += day_us;
        days--;
    }
    const st_date date = st_date_of(days);
    (void)snprintf(ret_text, OP_TIME_TEXT, "%04d-%02d-%02dT%02d:%02d:%02d.%06dZ", (int)date.year, (int)date.month,
                   (int)date.day, (int)(rest / 3600000000), (int)(rest / 60000000 % 60), (int)(rest / 1000000 % 60),
                   (int)(rest % 1000000));
}

void op_size_text(uint64_t bytes, char ret_text[OP_SIZE_TEXT])
{
    static const char *const units[] = {"KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    double value = (double)bytes;
    unsigned unit = 0;
    if (bytes < 1024) {
        (void)snprintf(ret_text, OP_SIZE_TEXT, "%u bytes", (unsigned)bytes);
        return;
    }
    while (value >= 1024 * 1024) {
        value /= 1024;
        unit++;
    }
    (void)snprintf(ret_text, OP_SIZE_TEXT, "%.1f %s", value / 1024, units[unit]);
}

static bool acts_on_terminal(const unsigned char *bytes, size_t length)
{
    uint32_t point = bytes[0];

    if (length > 1)
        (void)st_utf8_get(bytes, length, &point);
    return pf_acts_on_terminal(point);
}

sluice_status op_append_visible(pf_buffer *buffer, const void *text, size_t length, sluice_error *err)
{
    const unsigned char *bytes = text;
    size_t start = 0;
    for (size_t i = 0; i < length;) {
        size_t span = st_utf8_sequence(bytes + i, length - i);
        if (span > 0 && !acts_on_terminal(bytes + i, span)) {
            i += span;
            continue;
        }
        PF_TRY(pf_buffer_append(buffer, bytes + start, i - start, err));
        size_t hidden = span > 0 ? span : 1;
        if (bytes[i] == '\n' || bytes[i] == '\t' || bytes[i] == '\r')
            PF_TRY(pf_buffer_append_format(buffer, err, "\\%c", bytes[i] == '\n' ? 'n' : bytes[i] == '\t' ? 't' : 'r'));
        else
            for (size_t k = 0; k < hidden; k++)
                PF_TRY(pf_buffer_append_format(buffer, err, "\\x%02x", bytes[i + k]));
        i += hidden;
        start = i;
    }
    return pf_buffer_append(buffer, bytes + start, length - start, err);
}
