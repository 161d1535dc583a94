/*
 * Reading the XML replies of an S3 server, with expat.
 */
#include "platform/s3/s3_impl.h"
#include <expat.h>
#include <stdio.h>
#include <string.h>

typedef struct walk {
    XML_Parser parser;
    pf_buffer path, text; /* each element's name is preceded by a slash */
    pf_s3_element_fn *each;
    void *context;
    sluice_status status;
    sluice_error *err;
} walk;

static bool proceeds(walk *own, sluice_status status)
{
    if (status != SLUICE_OK) {
        own->status = status;
        (void)XML_StopParser(own->parser, XML_FALSE);
    }
    return status == SLUICE_OK;
}

static void begin_element(void *context, const char *name, const char **attributes)
{
    walk *own = context;
    (void)attributes;
    own->text.length = 0;
    if (own->status == SLUICE_OK)
        proceeds(own, pf_buffer_append_format(&own->path, own->err, "/%s", name));
}

static void add_text(void *context, const char *text, int length)
{
    walk *own = context;
    if (own->status == SLUICE_OK)
        proceeds(own, pf_buffer_append(&own->text, text, (size_t)length, own->err));
}

static void end_element(void *context, const char *name)
{
    walk *own = context;
    if (own->status == SLUICE_OK && proceeds(own, pf_buffer_append(&own->text, "", 1, own->err)) &&
        proceeds(own, pf_buffer_append(&own->path, "", 1, own->err))) {
        proceeds(own, own->each(own->context, (char *)own->path.data + 1, (char *)own->text.data, own->err));
        own->path.length -= strlen(name) + 2;
    }
    own->text.length = 0;
}

sluice_status pf_s3_xml_walk(const pf_buffer *document, pf_s3_element_fn *each, void *context, sluice_error *err)
{
    walk own = {.parser = XML_ParserCreate(NULL), .each = each, .context = context, .err = err};
    if (!own.parser)
        return pf_fail_memory(err);
    XML_SetUserData(own.parser, &own);
    XML_SetElementHandler(own.parser, begin_element, end_element);
    XML_SetCharacterDataHandler(own.parser, add_text);
    /* A server that is slow to complete an upload sends white space first, which XML forbids before a declaration. */
    const char *text = (const char *)document->data;
    size_t length = document->length;
    for (; length > 0 && (unsigned char)*text <= ' '; length--)
        text++;
    if (XML_Parse(own.parser, text, (int)length, XML_TRUE) != XML_STATUS_OK && own.status == SLUICE_OK)
        own.status = pf_fail_store(err, SLUICE_IO, "the object store's reply is not valid XML");
    XML_ParserFree(own.parser);
    pf_buffer_free(&own.path);
    pf_buffer_free(&own.text);
    return own.status;
}

typedef struct search {
    const char *path;
    char *text;
    size_t size;
    bool found;
} search;

static sluice_status keep_match(void *context, const char *path, const char *text, sluice_error *err)
{
    search *own = context;
    (void)err;
    if (strcmp(path, own->path) == 0)
        own->found = (size_t)snprintf(own->text, own->size, "%s", text) < own->size;
    return SLUICE_OK;
}

bool pf_s3_xml_find(const pf_buffer *document, const char *path, char *ret_text, size_t size)
{
    search own = {.path = path, .text = ret_text, .size = size};
    ret_text[0] = '\0';
    return document->length > 0 && pf_s3_xml_walk(document, keep_match, &own, NULL) == SLUICE_OK && own.found;
}

void pf_s3_xml_code(const pf_buffer *document, const char *path, char ret_code[PF_S3_CODE_BYTES])
{
    if (!pf_s3_xml_find(document, path, ret_code, PF_S3_CODE_BYTES) ||
        ret_code[strspn(ret_code, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.")])
        ret_code[0] = '\0';
}
