/* See host/disk/ancestry.h. Unless its depth is 0, an id ends with a marker and one byte for the depth. */
#include "host/disk/ancestry.h"
#include "ops/op.h"
#include <stdio.h>
#include <string.h>

static const uint8_t marker[] = {'c', 'o', 'p', 'y'};
enum { DEPTH_AT = sizeof(pf_id) - 1, MARKER_AT = DEPTH_AT - sizeof marker };

unsigned host_entry_depth(const char *id)
{
    pf_id parsed;
    bool marked = pf_id_parse(id, &parsed) && memcmp(parsed.bytes + MARKER_AT, marker, sizeof marker) == 0;
    return marked ? parsed.bytes[DEPTH_AT] : 0;
}

void host_entry_derive(char id[PF_ID_TEXT], const char *name, unsigned depth)
{
    char text[PF_ID_TEXT + 256];
    (void)snprintf(text, sizeof text, "%s/%s", id, name);
    pf_id next = op_id_of_text(text);
    if (depth > 0) {
        memcpy(next.bytes + MARKER_AT, marker, sizeof marker);
        next.bytes[DEPTH_AT] = (uint8_t)(depth < UINT8_MAX ? depth : UINT8_MAX);
    }
    pf_id_text(&next, id);
}
