/* The file FORMAT (store/graph/format.h). */
#include "store/graph/format.h"
#include "platform/check.h"
#include "platform/reason.h"
#include "store/format/document.h"
#include "store/log/log.h"
#include <string.h>

#define READ_MAX      4096u
#define DIGITS_MAX    4u
#define PREFIX_LENGTH (sizeof ST_FORMAT_PREFIX - 1)

void st_format_text(unsigned version, char ret_text[ST_FORMAT_BYTES])
{
    memcpy(ret_text, ST_FORMAT_PREFIX "0\n", ST_FORMAT_BYTES); /* NOLINT(bugprone-not-null-terminated-result) */
    ret_text[PREFIX_LENGTH] = (char)('0' + version);
}

/* The newest version fits any graph: raising FORMAT is the first step of an upgrade. */
void st_format_hint_at_repair(sluice_error *err)
{
    pf_hint(err,
            "if this was a graph, its owner can make FORMAT again with the one line " ST_FORMAT_PREFIX
            "%u, which earlier releases refuse; `sluice verify GRAPH` then reports any other damage",
            (unsigned)ST_FORMAT);
}

/* The number between the prefix and the ending; 0 if the text has another form. */
static unsigned parse_version(const pf_buffer *bytes)
{
    static const char endings[] = {'\n', ST_FORMAT_GUARD, ST_FORMAT_SHARES};
    unsigned version = 0;
    if (bytes->length < ST_FORMAT_BYTES || bytes->length > PREFIX_LENGTH + DIGITS_MAX + 1)
        return 0;
    if (memcmp(bytes->data, ST_FORMAT_PREFIX, PREFIX_LENGTH) != 0 || bytes->data[PREFIX_LENGTH] == '0')
        return 0;
    if (!memchr(endings, bytes->data[bytes->length - 1], sizeof endings))
        return 0;
    for (size_t i = PREFIX_LENGTH; i + 1 < bytes->length; i++) {
        if (bytes->data[i] < '0' || bytes->data[i] > '9')
            return 0;
        version = 10 * version + (unsigned)(bytes->data[i] - '0');
    }
    return version;
}

static sluice_status parse(const pf_buffer *bytes, unsigned *ret_version, sluice_error *err)
{
    *ret_version = parse_version(bytes);
    if (*ret_version > ST_FORMAT) {
        pf_fail_for(err, SLUICE_UNSUPPORTED_FORMAT, PF_REASON_NEWER_FORMAT,
                    "the graph has format version %u, and this program knows versions up to %u", *ret_version,
                    (unsigned)ST_FORMAT);
        pf_hint(err, ST_NEWER_FORMAT_HINT);
        return SLUICE_UNSUPPORTED_FORMAT;
    }
    if (*ret_version > 0)
        return SLUICE_OK;
    pf_fail(err, SLUICE_UNSUPPORTED_FORMAT, "the file FORMAT is invalid");
    st_format_hint_at_repair(err);
    return SLUICE_UNSUPPORTED_FORMAT;
}

sluice_status st_format_read(pf_volume *volume, unsigned *ret_version, sluice_error *err)
{
    pf_buffer bytes = {0};
    sluice_status status = st_document_read(volume, ST_FORMAT_FILE, READ_MAX, &bytes, err);
    if (status == SLUICE_OK)
        status = parse(&bytes, ret_version, err);
    pf_buffer_free(&bytes);
    return status;
}

static sluice_status write_byte(pf_volume *volume, uint64_t offset, char byte, sluice_error *err)
{
    pf_file *file = NULL;
    PF_TRY(pf_open(volume, ST_FORMAT_FILE, PF_WRITE, &file, err));
    sluice_status status = pf_write(file, offset, &byte, 1, err);
    if (status == SLUICE_OK)
        status = pf_sync(file, err);
    (void)pf_close(file, NULL); /* synced, or already failed */
    return status;
}

sluice_status st_format_set_ending(pf_volume *volume, char ending, sluice_error *err)
{
    PF_TRY(st_format_read(volume, &(unsigned){0}, err));
    return write_byte(volume, ST_FORMAT_BYTES - 1, ending, err);
}

sluice_status st_format_raise(pf_volume *volume, unsigned version, sluice_error *err)
{
    unsigned found = 0;
    PF_TRY(st_format_read(volume, &found, err));
    /* Written even if unchanged: an earlier writer may have died before its sync, or that sync may have failed. */
    return write_byte(volume, PREFIX_LENGTH, (char)('0' + (found > version ? found : version)), err);
}
