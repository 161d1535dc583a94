/*
 * A regular expression of any text: it is refused only if PCRE2 refuses it too, and otherwise can be matched.
 */
#include "store/format/utf8.h"
#include "store/value/pattern_java.h"
#include "support.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    st_pattern *pattern = NULL;
    if (!st_utf8_is_valid(data, size))
        return 0;
    char *text = strndup((const char *)data, size);
    if (!text)
        abort();
    if (st_pattern_compile_java(text, ST_PATTERN_WHOLE, &pattern, NULL) == SLUICE_OK)
        (void)st_pattern_match(pattern, text, strlen(text), NULL);
    else
        fuzz_demand(st_pattern_compile(text, &pattern, NULL) == SLUICE_INPUT_SYNTAX);
    st_pattern_free(pattern);
    free(text);
    return 0;
}
