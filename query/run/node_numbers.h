/*
 * Numbers for the nodes that a search visits, from 0 in the order of their arrival. A node has a separate number at each
 * position of a route (route.h).
 */
#ifndef QUERY_RUN_NODE_NUMBERS_H
#define QUERY_RUN_NODE_NUMBERS_H

#include "query/syntax/ast.h"

#define QY_NO_NUMBER UINT32_MAX

typedef struct qy_node_key {
    uint64_t id;
    uint16_t table;
    uint16_t section; /* the position; both are 0 in a search without a route */
    uint32_t hops;
} qy_node_key;

typedef struct qy_node_numbers { /* empty when zeroed; all its memory is in one arena */
    PF_ARRAY(qy_node_key) keys;  /* by number */
    qy_slots slots;              /* a hash table of numbers, with linear probing and at most half full */
} qy_node_numbers;

/* QY_NO_NUMBER if the key has none. */
uint32_t qy_find_node_number(const qy_node_numbers *numbers, qy_node_key key);
/* The key's number. A new key gets the next one. */
sluice_status qy_number_node(qy_node_numbers *numbers, pf_arena *arena, qy_node_key key, uint32_t *ret_number,
                             sluice_error *err);

static inline qy_node_key qy_key_of_node(qy_ref node)
{
    return (qy_node_key){.id = node.id, .table = node.table};
}

static inline qy_ref qy_numbered_node(const qy_node_numbers *numbers, uint32_t number)
{
    return (qy_ref){numbers->keys.items[number].id, numbers->keys.items[number].table};
}

#endif
