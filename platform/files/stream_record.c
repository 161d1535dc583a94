/* See platform/files/stream_record.h. */
#include "platform/files/stream_record.h"
#include "platform/check.h"
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

static pf_stream_records current;

void pf_stream_records_set(pf_stream_records records)
{
    current = records;
    for (uint32_t i = 0; i < records.count; i++)
        PF_ALWAYS(lseek(records.descriptors[i], 0, SEEK_SET) == 0);
}

pf_stream_records pf_stream_records_get(void)
{
    return current;
}

/* Negative if the record is absent or abandoned. */
static int64_t count_unread(int record)
{
    struct stat st;

    if (record < 0)
        return -1;
    PF_ALWAYS(fstat(record, &st) == 0); /* a guess could skip or repeat bytes of the input */
    return st.st_size - lseek(record, 0, SEEK_CUR);
}

bool pf_stream_record_is_intact(int record)
{
    return count_unread(record) >= 0;
}

bool pf_stream_record_has_unread(int record)
{
    return count_unread(record) > 0;
}

static bool write_all(int record, const char *bytes, size_t length)
{
    while (length > 0) {
        const ssize_t written = write(record, bytes, length);
        if (written < 0 && errno == EINTR)
            continue;
        if (written <= 0)
            return false;
        bytes += written;
        length -= (size_t)written;
    }
    return true;
}

void pf_stream_record_append(int record, const void *bytes, size_t length)
{
    if (!pf_stream_record_is_intact(record))
        return;
    PF_ASSERT(!pf_stream_record_has_unread(record));
    if ((uint64_t)lseek(record, 0, SEEK_CUR) + length <= current.limit && write_all(record, bytes, length))
        return;
    PF_ALWAYS(lseek(record, 1, SEEK_END) > 0);
    if (ftruncate(record, 0) != 0) /* then it only keeps its space until the job ends */
        PF_ASSERT(!pf_stream_record_is_intact(record));
}
