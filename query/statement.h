/*
 * What the files of this layer may see of a compiled statement (query.c).
 */
#ifndef QUERY_STATEMENT_H
#define QUERY_STATEMENT_H

#include "query/syntax/ast.h"

const qy_ast *qy_statement_ast(const qy_statement *statement); /* bound; it lives as long as the statement */

#endif
