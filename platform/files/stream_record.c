/* See platform/files/stream_record.h. */
#include "platform/files/stream_record.h"
#include "platform/check.h"
#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

static pf_stream_records current;

static void set_position(int record, off_t position)
{
    PF_ALWAYS(lseek(record, position, SEEK_SET) == position);
}

void pf_stream_records_set(pf_stream_records records)
{
    current = records;
    for (uint32_t i = 0; i < records.count; i++)
        set_position(records.descriptors[i], 0);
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

static bool write_all(int record, const char *bytes, size_t length, off_t offset)
{
    while (length > 0) {
        const ssize_t written = pwrite(record, bytes, length, offset);
        if (written < 0 && errno == EINTR)
            continue;
        if (written <= 0)
            return false;
        bytes += written;
        offset += written;
        length -= (size_t)written;
    }
    return true;
}

int64_t pf_stream_record_read(int record, int stream, void *bytes, size_t length)
{
    const int64_t unread = count_unread(record);
    if (unread != 0)
        return read(unread > 0 ? record : stream, bytes, length);

    const off_t end = lseek(record, 0, SEEK_CUR);
    set_position(record, end + (off_t)length + 1); /* abandoned, until it has what this read takes */
    const ssize_t got = read(stream, bytes, length);
    const int read_error = errno;
    const size_t taken = got > 0 ? (size_t)got : 0;
    if ((uint64_t)end + taken <= current.limit && write_all(record, bytes, taken, end))
        set_position(record, end + (off_t)taken);
    else if (ftruncate(record, 0) != 0) /* then it only keeps its space until the job ends */
        PF_ASSERT(!pf_stream_record_is_intact(record));
    errno = read_error;
    return got;
}
