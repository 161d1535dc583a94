/*
 * The shapes of bodies and results, and their expansion into JSON Schema (shapes.h).
 */
#include "host/api/shapes.h"
#include "ops/document.h"
#include "platform/check.h"
#include <stdio.h>
#include <string.h>

/* clang-format off */
#define LIST(item, more) "{rows:[" item "]" more ",warnings:[text]}"
#define OPERATION "repeated:bool,operation_id:id,restarts?:int"
#define CHANGES   "inserted:int,updated:int,deleted:int"
#define WARNED    ",coded_warnings:[CodedWarning]"
#define POSITION  "generation:int,index:int"
#define COMMIT    "commit:id," POSITION ",parents:[id],kind:text,actor:?text,time:time,message:?text,operation_id:?id," CHANGES
#define ROW_NAME  "key?:any,from?:any,to?:any,stored_in?:text,_row_id?:int"
#define LOAD      "commit:?CommitRef,rows:{*:int}," CHANGES ",synced?:bool,emptied?:[text],rejected:int," OPERATION \
                  ",superseded?:int,seconds:real,memory_peak:int,schema_changes?:[{" STEP "}]" WARNED \
                  ",rejects?:[{input:text,line:int,code:text,text:text}],warnings?:[text]"
#define STEP      "step:text,type:?text,property:?text,text:text"
#define TYPE      "key?:<text|[text]>,properties?:{*:<text|Property>},unique?:[[text]],checks?:{*:Object}," \
                  "indexes?:{*:any},renamed_from?:text"
#define USAGE     "graph:text,graph_id:?id,entry:?text,state:text,disk_bytes:?int,quota_bytes:?int,queued:int," \
                  "running:int,done:int,failed:int,refused:int,commits:int,job_milliseconds:int,retention_missing?:bool," \
                  "read_only?:bool"
#define TOKEN     "name:text,role:text,id:text,expires?:time,branches?:[text],write_branches?:[text]"

static const struct {
    const char *name, *operations; /* whose result it is, each followed by a space */
    const char *shape, *description;
} shapes[] = {
    /* Parts */
    {"Object", "", "{*:any}", NULL},
    {"Row", "", "{*:any}",
     "Values by column. Integers keep all their digits. Decimals, dates, times, bytes (base64), NaN and the infinities "
     "are strings."},
    {"Node", "", "{id:text,labels:[text],properties:Row}", "A value in the rows of query"},
    {"Relationship", "", "{id:text,type:text,start:text,end:text,properties:Row}",
     "A value in the rows of query. A path is an array of nodes and relationships in turn."},
    {"CommitRef", "", "{id:id," POSITION ",branch?:text}", NULL},
    {"CodedWarning", "", "{code:text,risk:text,text:text}",
     "risk is misread, united, dropped or advice. All but advice fail the write, unless allow has the code or no_strict=true."},
    {"Reader", "", "{branch:?text,generation:int,head:int,pid?:int,process?:text}", NULL},
    {"Size", "", "{fragments:int,bytes:int,indexed:int}", NULL},
    {"Files", "", "{files:int,bytes:int}", NULL},
    {"Token", "", "{" TOKEN "}", NULL},
    {"Property", "", "{type:text,default?:any,renamed_from?:text}", NULL},
    {"NodeType", "", "{" TYPE ",labels?:[text],other_labels?:[text]}", NULL},
    {"EdgeType", "", "{from:text,to:text," TYPE ",cardinality?:{out?:text,in?:text},label?:text}", NULL},
    {"Mutation", "",
     "{op:(insert|upsert|update|delete|assert),node?:text,edge?:text," ROW_NAME
     ",set?:Row,if?:Row,equals?:Row,detach?:bool,present?:bool,absent?:bool}", "One record of mutate"},
    {"Failure", "",
     "{code:text,message:text,text?:?text,hint?:?text,committed:?bool,acknowledged:?bool,operation_id?:?text,"
     "commit_id?:?text,phase?:?text,retryable:bool,action:text,details?:?Object,reason?:?text,"
     "attempt_committed?:bool}", NULL},
    {"Error", "", "{error:Failure,result?:<MergeConflicts|Verification>}", NULL},
    {"MergeConflicts", "",
     "{outcome:text,commit:?CommitRef,conflicts_found:int,conflicts:[{kind:text,type:?text,key:any,property:?text,"
     "ours:?id,theirs:?id,text:?text,values:Object}],"
     "by_property?:[{property:text,conflicts:int,rules:[text],flag:?text}]}", NULL},

    /* Reads */
    {"Counts", "count ", "{*:int}", "The number of rows by type"},
    {"Rows", "get search sql ", LIST("Row", ""), NULL},
    {"Page", "scan ", LIST("Row", ",next?:?{at:text,offset:int}"),
     "With limit, next has the parameters of the following page, or is null"},
    {"StatementResult", "query ", LIST("<Row|[any]>", ",columns?:[text],summary?:StatementSummary"),
     "With format=typed, a row is an array of tagged values, in the order of columns"},
    {"StatementSummary", "",
     "{changes?:{*:int},index_changes?:{*:int},commit?:?CommitRef,inserted?:int,updated?:int,deleted?:int,"
     "dry_run?:bool,repeated?:bool,operation_id?:id,acknowledged?:bool,time_us?:int,restarts?:int,mark?:text,"
     "at?:id,memory?:{limit:int,peak:int,consumers:{*:{peak:int,spilled:int}}},warnings?:[text],"
     "warning_codes?:[text]}", NULL},
    {"Neighbors", "neighbors ", LIST("{type:text,key:any,depth:int,properties?:Row,caption?:text}", ""), NULL},
    {"Hops", "path ", LIST("{type:text,key:any,depth:int,edge:?text,direction:?text,cost?:real,properties?:Row,"
                           "caption?:text}", ""), NULL},
    {"Statistics", "describe ",
     LIST("{type?:text,rows:int,columns?:[{column:text,type:text,values:int,nulls:int,distinct:int,distinct_exact:bool,"
          "minimum:any,maximum:any,frequent:[{value:any,count:int}]}],"
          "label?:text,edge?:bool,properties?:{*:text},between?:[[text]],rules?:[any]}", ""),
     "`type` and `columns`, or with by=label the other members"},
    {"Snapshot", "snapshot ", "{commit:id," POSITION ",time:time,branch?:text,types?:[text]}",
     "`branch` is the one that a place such as draft~1 names"},
    {"Splits", "splits ", "{commit:id,splits:[text]}", "Pass each to scan as split, with the same type and branch"},
    {"Schema", "schema_show infer ", "{open?:bool,points?:bool,merge_rules?:{*:text},nodes?:{*:NodeType},edges?:{*:EdgeType}}", NULL},
    {"SchemaPlan", "schema_plan ", "{steps:[{" STEP ",cost:text,rows:int,why:?text}],violation:?text" WARNED "}", NULL},

    /* History */
    {"Commit", "", "{" COMMIT "}", NULL},
    {"AuditEntry", "", "{operation_id:?id,commit:?id,kind:text,classification:text,outcome:text,time:time}", NULL},
    {"Log", "log ", LIST("<Commit|AuditEntry>", ""), "Commits, or with audit=true the writes that were recovered"},
    {"CommitDetails", "show ", "{" COMMIT ",rejected:int,schema:text,types:[{type:text,rows:int,bytes:int}]}", NULL},
    {"Diff", "diff ",
     LIST("{type:text,inserted?:int,updated?:int,deleted?:int,schema?:text,change?:text," ROW_NAME
          ",id?:text,caption?:text,properties?:[text],before?:?Row,after?:?Row}", ""),
     "Counts by type or label, or with keys=true or values=true the changed rows"},
    {"RowDiff", "snapshot_diff ",
     LIST("{change:text,type:text," ROW_NAME ",id?:text,caption?:text,before:?Row,after:?Row}", ""), NULL},
    {"Changes", "changes ",
     LIST("{change:text,type?:text," ROW_NAME ",before?:?Row,after?:?Row,changes?:int,kind?:text,commit:id," POSITION
          ",caption?:text,renamed_from?:{types:{*:text},properties:{*:{*:text}}}"
          ",branch:text,time:time,operation_id:?id,cursor:text}", ",cursor:text"),
     "Pass cursor as since to read on"},
    {"History", "history ",
     LIST("{change?:text,type?:text," ROW_NAME ",before?:?Row,after?:?Row,renamed_from?:{*:text},property?:text,value?:any,"
          "commit:?id,unchanged_since?:id,generation?:int,index?:int,time?:time,kind?:text,actor?:text,message?:?text}", ""),
     "The changes of a row, or with blame=true its properties"},
    {"Branches", "branch_list ",
     LIST("{branch:?text,damaged:bool,incarnation?:int,generation?:int,head?:?id,time?:time,"
          "from?:?{branch:?text,ancestor?:?text," POSITION "}}", ""), NULL},
    {"Checkpoints", "checkpoint_list ", LIST("{checkpoint:text,branch:?text,commit:?id," POSITION ",time:time}", ""),
     NULL},

    /* Writes */
    {"MutateResult", "mutate ", "{commit:?CommitRef," CHANGES ",skipped:int,dry_run:bool," OPERATION "}", NULL},
    {"LoadResult", "load parts_commit ", "{" LOAD "}", NULL},
    {"OpenLoad", "parts_begin parts_renew ", "{load:id,branch:text,operation_id:id}", NULL},
    {"StagedPart", "parts_stage ", "{result:id}", "Pass one result for each part to parts_commit"},
    {"EndedLoad", "parts_end ", "{load:id}", NULL},
    {"ImportResult", "import ", "{" LOAD ",nodes:int,edges:int,unconnected:?int,dangling?:int}", NULL},
    {"Imports", "imports_show ", LIST("{name:text,kind:text,flags:text}", ""), NULL},
    {"ForgetResult", "imports_forget ", "{commit:?CommitRef,dry_run:bool," OPERATION "}", NULL},
    {"MergeResult", "merge ",
     "{outcome:text,commit:?CommitRef,source:?id," CHANGES ",settled?:int,branch_deleted?:bool,reason?:?text,"
     "dry_run:bool," OPERATION WARNED "}", NULL},
    {"RevertResult", "revert ", "{commit:?CommitRef," CHANGES ",dry_run:bool," OPERATION WARNED "}", NULL},
    {"UndoResult", "undo ", "{commit:?CommitRef,undone:?id," CHANGES ",settled?:int,dry_run:bool," OPERATION WARNED "}", NULL},
    {"SchemaCommit", "schema_open ", "{commit:?CommitRef," OPERATION WARNED "}", NULL},
    {"SchemaResult", "schema_apply ", "<SchemaCommit|SchemaPlan>", "With dry_run=true, the plan"},
    {"BranchResult", "branch_create branch_delete ",
     "{branch:text,incarnation?:int,commit:?CommitRef,dry_run:bool," OPERATION "}", NULL},
    {"CheckpointResult", "checkpoint_create checkpoint_delete ",
     "{checkpoint:text,commit:?CommitRef,dry_run:bool," OPERATION "}", NULL},

    /* Maintenance */
    {"MaintenanceResult", "optimize index ",
     "{commit:?CommitRef,tables:{*:{before:Size,after:Size}},index_files?:int,"
     "holders?:[{kind:text,name:?text,pid?:int,process?:text,expires?:text}]," OPERATION
     ",seconds:real,memory_peak:int}", NULL},
    {"GcResult", "gc ",
     "{paths?:[text],files:int,bytes:int,attempts:int,generations:int,segments:int,damaged:int,versions?:int,"
     "versions_kept?:int,versions_unlisted?:bool,in_use?:int,dry_run:bool,readers?:[Reader],"
     "leases?:[{kind:text,name:text,expires:text}]}", NULL},
    {"Recovery", "recover ",
     LIST("{id:id,commit:?id,slot:int,kind:?text,stage:?text,classification:?text,action:?text,outcome:?text}", ""),
     NULL},
    {"UpgradeResult", "upgrade ", "{from:int,to:int,upgraded:bool}", NULL},
    {"Verification", "verify ", "{problems:[{object:text,type:?text,problem:text}],ok:bool,checked:int}", NULL},
    {"TypeStatus", "",
     "{type:text,kind:text,rows:int,bytes:int,plain_bytes:int,fragments:int,indexed:int,"
     "indexes?:[{index:text,kind:text,wanted:int,built:int,bytes:int}]}", NULL},
    {"Status", "status ",
     "{graph_id:id,disk_bytes?:int,quota_bytes?:int,retention_missing?:bool,format:int,"
     "mode:text,filesystem:text,journal:bool,"
     "branches:[{branch:?text,damaged:bool,incarnation?:int,generation?:int,acknowledged?:int,head?:?id,time?:time,"
     "suspect?:bool,types?:[TypeStatus]}],intents:[{id:id,kind:?text,stage:?text,classification:?text}],"
     "gates:[{branch:text,gate:text}],readers:[Reader],unknown_entries:int,features?:[{feature:text,needed_to:text}]}", NULL},

    /* The host */
    {"Job", "cancel ",
     "{job:id,graph:?text,graph_id?:?id,restorable_until?:time,repeated?:bool,command:text,state:text,code?:text,"
     "reason?:?text,operation_id:id,user:?int,actor:?text,attempts:int,workers:int,maintenance:bool,"
     "waited_seconds:real,seconds:real,fingerprint?:text,statement?:text}", NULL},
    {"Jobs", "jobs list_jobs ", "{jobs:[Job],slow?:[Job]}", NULL},
    {"Graphs", "list_graphs ", "{graphs:[{" USAGE "}],removed:[{graph:?text,entry:text,restorable_until:time}]}", NULL},
    {"Graph", "show_graph update_graph restore_graph ", "{" USAGE ",tokens:[Token],settings:?Object,effective?:Object}", NULL},
    {"GraphChange", "create_graph remove_graph purge_graph ",
     "{graph:text,entry?:text,repeated?:bool,restorable_until?:time}", NULL},
    {"NewToken", "create_token ", "{token?:text," TOKEN "}", "token is the secret, unless the request gave sha256"},
    {"Tokens", "expire_token revoke_token ", "{tokens:[Token]}", NULL},
    {"BackupStatus", "start_backup show_backup ",
     "{state:text,time:?time,graphs:int,failed:int,skipped:int,deleted:int,copied:Files,reused:Files,"
     "failure?:Failure}", NULL},
};
/* clang-format on */
#define SHAPE_COUNT (sizeof shapes / sizeof *shapes)

/* ---- expansion ---- */

#define WORD_BYTES 48

static const char *take_word(const char *at, char word[WORD_BYTES])
{
    size_t length = strcspn(at, "?:,|[]{}<>()");
    PF_ALWAYS(length > 0 && length < WORD_BYTES);
    *(char *)mempcpy(word, at, length) = '\0';
    return at + length;
}

static void put_word(st_json *json, const char *word)
{
    static const char *const primitives[][3] = {{"any", NULL, NULL},       {"text", "string", NULL},
                                                {"bool", "boolean", NULL}, {"int", "integer", "int64"},
                                                {"real", "number", NULL},  {"time", "string", "date-time"},
                                                {"id", "string", "uuid"}};
    char reference[WORD_BYTES + 32];
    for (size_t i = 0; i < sizeof primitives / sizeof *primitives; i++) {
        if (strcmp(word, primitives[i][0]) != 0)
            continue;
        if (primitives[i][1])
            op_put_text(json, "type", primitives[i][1]);
        if (primitives[i][2])
            op_put_text(json, "format", primitives[i][2]);
        return;
    }
    (void)snprintf(reference, sizeof reference, "#/components/schemas/%s", word);
    op_put_text(json, "$ref", reference);
}

/* These return the end of what they have read. */
static const char *put_keywords(st_json *json, const char *at);

static const char *put_schema(st_json *json, const char *name, const char *at)
{
    if (name)
        st_json_name(json, name);
    st_json_object(json);
    at = put_keywords(json, at);
    st_json_object_end(json);
    return at;
}

/* The end of a shape in a list. */
static const char *skip(const char *at)
{
    for (int depth = 0; *at && (depth > 0 || !strchr(",|]}>)", *at)); at++)
        depth += (strchr("[{<(", *at) != NULL) - (strchr("]}>)", *at) != NULL);
    return at;
}

static const char *put_object(st_json *json, const char *start)
{
    char name[WORD_BYTES];
    const char *at = start;
    op_put_text(json, "type", "object");
    if (at[1] == '*')
        return put_schema(json, "additionalProperties", at + 3) + 1;
    op_put_array(json, "required");
    for (; *at != '}'; at = skip(at)) {
        at = take_word(at + 1, name);
        if (*at == ':')
            st_json_text(json, name);
    }
    st_json_array_end(json);
    op_put_object(json, "properties");
    for (at = start; *at != '}'; at = put_schema(json, name, strchr(at, ':') + 1))
        at = take_word(at + 1, name);
    st_json_object_end(json);
    return at + 1;
}

static const char *put_keywords(st_json *json, const char *at)
{
    char word[WORD_BYTES];
    switch (*at) {
    case '{':
        return put_object(json, at);
    case '[':
        op_put_text(json, "type", "array");
        return put_schema(json, "items", at + 1) + 1;
    case '?':
        op_put_array(json, "anyOf");
        at = put_schema(json, NULL, at + 1);
        st_json_raw(json, "{\"type\":\"null\"}", strlen("{\"type\":\"null\"}"));
        st_json_array_end(json);
        return at;
    case '<':
        op_put_array(json, "anyOf");
        while (*at != '>')
            at = put_schema(json, NULL, at + 1);
        st_json_array_end(json);
        return at + 1;
    case '(':
        op_put_text(json, "type", "string");
        op_put_array(json, "enum");
        for (; *at != ')'; st_json_text(json, word))
            at = take_word(at + 1, word);
        st_json_array_end(json);
        return at + 1;
    default:
        at = take_word(at, word);
        put_word(json, word);
        return at;
    }
}

void api_put_shape(st_json *json, const char *name, const char *shape)
{
    PF_ALWAYS(*put_schema(json, name, shape) == '\0');
}

const char *api_result_shape(const char *operation)
{
    const size_t length = strlen(operation);
    for (size_t i = 0; i < SHAPE_COUNT; i++)
        for (const char *each = shapes[i].operations; *each; each = strchr(each, ' ') + 1)
            if (strncmp(each, operation, length) == 0 && each[length] == ' ')
                return shapes[i].name;
    return "Object";
}

void api_put_named_shapes(st_json *json)
{
    for (size_t i = 0; i < SHAPE_COUNT; i++) {
        op_put_object(json, shapes[i].name);
        if (shapes[i].description)
            op_put_text(json, "description", shapes[i].description);
        PF_ALWAYS(*put_keywords(json, shapes[i].shape) == '\0');
        st_json_object_end(json);
    }
}
