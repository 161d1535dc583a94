/*
 * Respells the values of xml.c for the loader. Each lies in a zero-terminated text; a new list lies in sink->scratch.
 */
#ifndef OPS_INPUT_FORMATS_XML_VALUES_H
#define OPS_INPUT_FORMATS_XML_VALUES_H

#include "ops/input/formats/readers.h"

enum { NO_INT64 = 1, NO_FLOAT64 = 2, NO_BOOL = 4 };

wk_name imp_trim(const char *text, size_t length);
sluice_status imp_bracket_list(imp_sink *sink, wk_name *list, bool strings);
sluice_status imp_requote_first_item(imp_sink *sink, wk_name *list);
uint8_t imp_respell_scalar(const char *type, wk_name *value, char room[ST_SCALAR_TEXT_MAX]);

#endif
