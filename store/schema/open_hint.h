/*
 * The words with which a refusal names the command that opens a closed schema. ops/spell.c finds the command in a hint, to
 * add the branch and to spell it for Python and HTTP.
 */
#ifndef STORE_SCHEMA_OPEN_HINT_H
#define STORE_SCHEMA_OPEN_HINT_H

#define ST_OPEN_COMMAND "`sluice schema open GRAPH"
#define ST_OPEN_HINT    "open the graph with " ST_OPEN_COMMAND "`, so that writes add what they need"

#endif
