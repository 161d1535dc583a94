/* The list of a plan's warnings (warnings.h). */
#include "adapters/common/warnings.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

sluice_status ad_warn(ad_warnings *list, ad_warning_kind kind, sluice_error *err, const char *fmt, ...)
{
    va_list args;
    char *text = NULL;

    va_start(args, fmt);
    const int length = vasprintf(&text, fmt, args);
    va_end(args);
    if (length < 0)
        return pf_fail_memory(err);
    const sluice_status status = pf_buffer_append_format(&list->items, err, "%c%s%c", (char)kind, text, '\0');
    free(text);
    return status;
}

bool ad_warnings_next(const ad_warnings *list, ad_warning *each)
{
    const char *items = (const char *)list->items.data;
    const size_t at = each->text ? (size_t)(each->text - items) + strlen(each->text) + 1 : 0;

    if (at >= list->items.length)
        return false;
    *each = (ad_warning){(ad_warning_kind)items[at], items + at + 1};
    return true;
}

void ad_warnings_free(ad_warnings *list)
{
    pf_buffer_free(&list->items);
}
