/* See shell_script.h. */
#include "cli/shell_script.h"
#include "ops/cypher/statement.h"

#define PIECE_BYTES 65536u

sluice_status cli_script_open(const char *path, cli_script *script, sluice_error *err)
{
    script->decoder = (pf_decoder){.path = path, .context = &script->piece, .give = pf_decoder_append};
    return pf_input_open(path, &script->input, err);
}

void cli_script_close(cli_script *script)
{
    pf_input_close(script->input);
    pf_decoder_close(&script->decoder);
    pf_buffer_free(&script->piece);
}

/* Reads on until the piece has bytes that are not taken, or the input has ended. */
static sluice_status fill_piece(cli_script *script, sluice_error *err)
{
    while (script->taken == script->piece.length && !script->has_ended) {
        char bytes[PIECE_BYTES];
        size_t got = 0;
        script->taken = script->piece.length = 0;
        PF_TRY(pf_input_read(script->input, bytes, sizeof bytes, &got, err));
        PF_TRY(pf_decode(&script->decoder, bytes, got, err));
        script->has_ended = got == 0;
    }
    return SLUICE_OK;
}

sluice_status cli_script_read_line(cli_script *script, pf_buffer *text, sluice_error *err)
{
    for (const uint8_t *newline = NULL; !newline;) {
        PF_TRY(fill_piece(script, err));
        const size_t left = script->piece.length - script->taken;
        if (left == 0)
            break;
        const uint8_t *start = script->piece.data + script->taken;
        newline = memchr(start, '\n', left);
        const size_t length = newline ? (size_t)(newline + 1 - start) : left;
        if (text->length + length > QY_MAX_TEXT_BYTES) {
            pf_fail(err, SLUICE_RESOURCE_LIMIT, "a statement has at most %zu bytes", QY_MAX_TEXT_BYTES);
            pf_hint(err, QY_LENGTH_HINT);
            return SLUICE_RESOURCE_LIMIT;
        }
        PF_TRY(pf_buffer_append(text, start, length, err));
        script->taken += length;
    }
    return SLUICE_OK;
}
