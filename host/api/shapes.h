/*
 * The JSON Schemas of bodies and results, for the OpenAPI document. They are written as shapes:
 *
 *   shape    text | int | real | bool | time | id | any      a primitive
 *            Name                                            a named shape
 *            ?shape                                          that, or null
 *            [shape]   {member,...}   <shape|...>            an array; an object; any of these
 *            {*:shape}   (word|...)                          a map; one of these strings
 *   member   name:shape   name?:shape                        required; optional
 *
 * An object may gain members in a later release. tests/serve/test_api_schemas.py checks the result of every route, and
 * fails on a route or member that is not described.
 */
#ifndef HOST_API_SHAPES_H
#define HOST_API_SHAPES_H

#include "store/format/json.h"

/* Writes a shape as the member `name` of the open object. Aborts on a malformed one: shapes are constants. */
void api_put_shape(st_json *json, const char *name, const char *shape);
/* The shape of an operation's result. A list has that of its document. */
const char *api_result_shape(const char *operation);
/* Every named shape, as members of the open object. */
void api_put_named_shapes(st_json *json);

#endif
