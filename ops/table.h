/*
 * The table of operations. X(name) stands for `const op_def op_name_def`, defined in the operation's own file.
 * A row here makes an operation available to sluice_call, Python and the host.
 */
#ifndef OPS_TABLE_H
#define OPS_TABLE_H

#include "ops/op.h"

#define OP_EACH_OPERATION(X)                                                                                           \
    X(backup)                                                                                                          \
    X(branch_create)                                                                                                   \
    X(branch_delete)                                                                                                   \
    X(branch_list)                                                                                                     \
    X(changes)                                                                                                         \
    X(checkpoint_create)                                                                                               \
    X(checkpoint_delete)                                                                                               \
    X(checkpoint_list)                                                                                                 \
    X(clone)                                                                                                           \
    X(count)                                                                                                           \
    X(describe)                                                                                                        \
    X(diff)                                                                                                            \
    X(export)                                                                                                          \
    X(fetch)                                                                                                           \
    X(gc)                                                                                                              \
    X(get)                                                                                                             \
    X(history)                                                                                                         \
    X(import)                                                                                                          \
    X(imports_forget)                                                                                                  \
    X(imports_show)                                                                                                    \
    X(index)                                                                                                           \
    X(infer)                                                                                                           \
    X(init)                                                                                                            \
    X(load)                                                                                                            \
    X(log)                                                                                                             \
    X(merge)                                                                                                           \
    X(mutate)                                                                                                          \
    X(neighbors)                                                                                                       \
    X(operations)                                                                                                      \
    X(optimize)                                                                                                        \
    X(parts_begin)                                                                                                     \
    X(parts_commit)                                                                                                    \
    X(parts_end)                                                                                                       \
    X(parts_renew)                                                                                                     \
    X(parts_stage)                                                                                                     \
    X(path)                                                                                                            \
    X(pull)                                                                                                            \
    X(push)                                                                                                            \
    X(query)                                                                                                           \
    X(recover)                                                                                                         \
    X(remote)                                                                                                          \
    X(revert)                                                                                                          \
    X(salvage)                                                                                                         \
    X(scan)                                                                                                            \
    X(schema_apply)                                                                                                    \
    X(schema_open)                                                                                                     \
    X(schema_plan)                                                                                                     \
    X(schema_show)                                                                                                     \
    X(search)                                                                                                          \
    X(show)                                                                                                            \
    X(snapshot)                                                                                                        \
    X(snapshot_diff)                                                                                                   \
    X(splits)                                                                                                          \
    X(sql)                                                                                                             \
    X(status)                                                                                                          \
    X(undo)                                                                                                            \
    X(upgrade)                                                                                                         \
    X(verify)

#define OP_DECLARE(name) extern const op_def op_##name##_def;
OP_EACH_OPERATION(OP_DECLARE)
#undef OP_DECLARE

#endif
