/*
 * Building and probing the parts of a vector index (see store/index/vector.h).
 *
 * With v, the rotated query, every metric is base + norm * |r|^2 - weight * <r, v>, and only <r, v> is estimated:
 *
 *   metric       v is the rotation of   base            norm   weight
 *   cosine, l2   query - mean           |v|^2           1      2
 *   dot          query                  -<mean, query>  0      1
 */
#include "store/index/vector.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "store/arrow/list.h"
#include "store/index/vector_kernels.h"
#include "store/schema/extra.h"
#include "store/value/scalar.h"
#include <math.h>

#ifdef __clang__
#pragma STDC FP_CONTRACT OFF /* so that every processor builds the same bytes */
#endif

#define SIGN_ERRORS  2.3  /* standard errors that an estimate from signs may be off; this sets the recall */
#define CODE_ERRORS  5.0  /* the same for 8-bit codes */
#define ROUNDING     1e-5 /* a bound on the relative error of float arithmetic */
#define MEAN_ROWS    1024u
#define CODES_HEADER (2 * sizeof(float))

typedef enum metric { COSINE, L2, DOT } metric;

typedef struct space {
    metric metric;
    const st_vector_kernels *kernels;
    st_rotation rotation;
    float *rotated, *mean; /* the latter is zero for a query */
    size_t block_bytes, code_bytes;
} space;

static void space_free(space *in)
{
    free(in->rotation.signs);
    free(in->rotated);
    free(in->mean);
}

/* The caller frees it, also on failure. */
static sluice_status space_init(space *in, uint32_t dimensions, const char *option, sluice_error *err)
{
    const uint32_t padded = (dimensions + 63) / 64 * 64, span = UINT32_C(1) << (31 - __builtin_clz(padded));
    const float size = 1 / sqrtf((float)span), signs[] = {size, -size};
    uint64_t random = 1;
    *in = (space){.metric = strcmp(option, "cosine") == 0 ? COSINE
                            : strcmp(option, "l2") == 0   ? L2
                                                          : DOT,
                  .kernels = st_best_vector_kernels(),
                  .rotation = {.dimensions = dimensions, .padded = padded, .span = span},
                  .block_bytes = ST_BLOCK_ROWS * (padded / 8 + 3 * sizeof(float)),
                  .code_bytes = CODES_HEADER + padded};
    PF_TRY(PF_NEW(in->rotation.signs, (size_t)ST_ROTATION_ROUNDS * span, err));
    for (uint32_t i = 0; i < ST_ROTATION_ROUNDS * span; i++) {
        random = random * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
        in->rotation.signs[i] = signs[random >> 63];
    }
    PF_TRY(PF_NEW(in->rotated, padded, err));
    return PF_NEW(in->mean, padded, err);
}

static double product(const space *in, const void *a, const void *b)
{
    return in->kernels->product(a, b, in->rotation.dimensions, false);
}

/* Can products of such squares neither overflow nor underflow a float? False for NaN. */
static bool is_moderate(double squares)
{
    return squares > 1e-24 && squares < 1e24;
}

/* *ret_vector is NULL for a null. */
static sluice_status read_vector(const space *in, const st_column *column, uint64_t row, const void **ret_vector,
                                 sluice_error *err)
{
    st_datum value = {0};
    if (!st_column_is_null(column, row))
        value = st_column_datum(column, row);
    *ret_vector = value.bytes;
    if (value.bytes && value.length != in->rotation.dimensions * sizeof(float))
        return pf_fail(err, SLUICE_CORRUPT, "a stored vector has the wrong length");
    return SLUICE_OK;
}

static float round_double(double number)
{
    return fabs(number) <= 0x1.fffffep127 ? (float)number : NAN;
}

static float float_of(st_type type, st_datum item)
{
    union {
        int32_t i32;
        int64_t i64;
        float f32;
        double f64;
    } as = {0};
    if (!item.bytes)
        return NAN;
    memcpy(&as, item.bytes, item.length < sizeof as ? item.length : sizeof as);
    if (type == ST_FLOAT64)
        return round_double(as.f64);
    return type == ST_FLOAT32 ? as.f32 : (float)(type == ST_INT32 ? as.i32 : as.i64);
}

sluice_status st_vector_round(st_type type, st_datum list, size_t room, float *ret_floats, size_t *ret_count,
                              sluice_error *err)
{
    const uint8_t *at = list.bytes, step = 1 + sizeof(double); /* also the prefix of a float64 (list.h) */
    const size_t most = type != ST_LIST_OF(ST_FLOAT64) ? 0 : list.length / step < room ? list.length / step : room;
    size_t count = 0;
    for (double item; count < most && *at == step; at += step) {
        memcpy(&item, at + 1, sizeof item);
        ret_floats[count++] = round_double(item);
    }
    list = (st_datum){at, list.length - count * step};
    for (st_datum item; st_items_next(type, &list, &item); count++)
        if (count < room)
            ret_floats[count] = float_of(st_type_item(type), item);
    *ret_count = count;
    return st_items_end(list, err);
}

float st_vector_item(const st_node *item)
{
    double number = 0;
    return item->kind == ST_NODE_NUMBER && st_parse_f64(item->text, item->length, &number) == ST_PARSE_OK
               ? round_double(number)
               : NAN;
}

sluice_status st_vector_round_member(const st_column *extras, uint64_t row, const char *name, size_t room,
                                     float *ret_floats, size_t *ret_count, sluice_error *err)
{
    st_extra extra;
    PF_TRY(st_extra_read(extras, row, &extra, err));
    const st_node *list = st_extra_find(&extra, name, strlen(name));
    size_t count = !list || list->kind == ST_NODE_NULL || list->kind == ST_NODE_ARRAY ? 0 : ST_NO_VECTOR;
    for (const st_node *item = list ? list->first : NULL; item && count != ST_NO_VECTOR; item = item->next) {
        if (count < room)
            ret_floats[count] = st_vector_item(item);
        count = item->kind == ST_NODE_NUMBER || item->kind == ST_NODE_NULL ? count + 1 : ST_NO_VECTOR;
    }
    st_tree_free(extra.tree);
    *ret_count = count;
    return SLUICE_OK;
}

int st_vector_extras(const st_type_def *type, const st_index_def *def)
{
    return def->kind == ST_INDEX_VECTOR && def->count == 1 &&
                   !st_vector_length(type->properties[def->properties[0]].type)
               ? st_extra_index(type)
               : -1;
}

/* The factor that the metric applies to a vector with this sum of squares; 0 if it is never a hit. */
static double scale_of(const space *in, double squares)
{
    if (!isfinite(squares) || (in->metric == COSINE && squares == 0))
        return 0;
    return in->metric == COSINE ? 1 / sqrt(squares) : 1;
}

static float get_float(const uint8_t *bytes, size_t index)
{
    float value;
    memcpy(&value, bytes + index * sizeof value, sizeof value);
    return value;
}

static void put_float(uint8_t *bytes, size_t index, float value)
{
    memcpy(bytes + index * sizeof value, &value, sizeof value);
}

/* ---- building ---- */

typedef struct vector_builder {
    space in; /* zeroed until a part begins whose `dimensions` are known */
    const char *option;
    const char *member; /* the property's name, if a second column has `_extra` */
    uint32_t rows, dimensions;
    bool of_lists;
    bool centered; /* the mean is fixed */
    float *floats; /* the last list */
    pf_buffer blocks, present, codes, others;
} vector_builder;

/* *ret_vector, valid until the next call, is NULL unless the row is to be encoded. *ret_items: of a list, else 0. */
static sluice_status read_row(vector_builder *builder, const st_column *column, uint64_t row, const void **ret_vector,
                              size_t *ret_items, sluice_error *err)
{
    const uint32_t dimensions = builder->in.rotation.dimensions;
    *ret_items = 0;
    const bool null = st_column_is_null(column, row);
    if (!builder->of_lists || (null && !builder->member))
        return read_vector(&builder->in, column, row, ret_vector, err);
    PF_TRY(null ? st_vector_round_member(column + 1, row, builder->member, dimensions, builder->floats, ret_items, err)
                : st_vector_round(column->type, st_column_datum(column, row), dimensions, builder->floats, ret_items,
                                  err));
    *ret_vector = *ret_items == dimensions ? builder->floats : NULL;
    if (builder->dimensions == 0 && *ret_items <= ST_VECTOR_LENGTH_MAX)
        builder->dimensions = (uint32_t)*ret_items;
    return SLUICE_OK;
}

/* Any point would do, but one amid the rows makes the estimates closer. It is taken from the first rows with vectors. */
static sluice_status choose_mean(vector_builder *builder, const st_column *column, uint64_t first, uint64_t end,
                                 sluice_error *err)
{
    const space *in = &builder->in;
    uint32_t count = 0;
    for (uint64_t row = first; row < end; row += (end - first) / MEAN_ROWS + 1) {
        const void *vector = NULL;
        PF_TRY(read_row(builder, column, row, &vector, &(size_t){0}, err));
        const double squares = vector ? product(in, vector, vector) : 0;
        if (!vector || !is_moderate(squares))
            continue;
        const float scale = (float)scale_of(in, squares);
        for (uint32_t i = 0; i < in->rotation.dimensions; i++)
            in->mean[i] += get_float(vector, i) * scale;
        count++;
    }
    for (uint32_t i = 0; count > 0 && i < in->rotation.dimensions; i++)
        in->mean[i] /= (float)count;
    builder->centered = true;
    return SLUICE_OK;
}

static void encode(const space *in, const void *vector, float scale, uint32_t row, uint8_t *block, uint8_t *codes)
{
    const uint32_t padded = in->rotation.padded;
    const st_vector_norms norms = in->kernels->rotate(&in->rotation, vector, scale, in->mean, in->rotated);
    uint8_t *factors = block + (size_t)padded / 8 * ST_BLOCK_ROWS;
    if (!is_moderate(norms.squares)) {
        put_float(factors, 2 * ST_BLOCK_ROWS + row, INFINITY);
        return;
    }
    const float step = norms.largest / 127.9F, factor = norms.squares / norms.sum;
    /* The squared tangent of the angle between r and its signs: 0.57 for a typical row. */
    const float tangent = fmaxf(factor * (float)padded / norms.sum - 1, 0.25F);
    put_float(factors, row, norms.squares);
    put_float(factors, ST_BLOCK_ROWS + row, factor);
    put_float(factors, 2 * ST_BLOCK_ROWS + row, sqrtf(norms.squares * tangent / (float)(padded - 1)));
    put_float(codes, 0, norms.squares);
    put_float(codes, 1, step);
    in->kernels->quantize(in->rotated, padded, 1 / step, codes + CODES_HEADER);
    for (size_t i = 0; i < padded / 8; i++) { /* a code's top bit is the sign; the product gathers eight of them */
        const uint64_t tops = pf_get_u64(codes + CODES_HEADER + 8 * i) & UINT64_C(0x8080808080808080);
        block[i * ST_BLOCK_ROWS + st_sign_slot(row)] = (uint8_t)(tops * UINT64_C(0x0002040810204081) >> 56);
    }
}

static sluice_status append_zeros(pf_buffer *buffer, size_t length, sluice_error *err)
{
    PF_TRY(pf_buffer_reserve(buffer, length, err));
    memset(buffer->data + buffer->length, 0, length);
    buffer->length += length;
    return SLUICE_OK;
}

/* Before each 64th row, unless the part must end there. */
static sluice_status begin_block(vector_builder *builder, const st_column *column, uint64_t row, size_t memory,
                                 bool *ret_ends, sluice_error *err)
{
    if (builder->dimensions == 0)
        PF_TRY(read_row(builder, column, row, &(const void *){0}, &(size_t){0}, err));
    const bool starts = builder->dimensions > 0 && !builder->floats;
    *ret_ends = builder->rows > 0 &&
                (starts || 2 * (builder->blocks.length + builder->codes.length) >= memory); /* finish copies */
    if (*ret_ends)
        return SLUICE_OK;
    if (starts) {
        PF_TRY(space_init(&builder->in, builder->dimensions, builder->option, err));
        PF_TRY(PF_NEW(builder->floats, builder->dimensions, err));
    }
    if (builder->floats) {
        PF_TRY(append_zeros(&builder->blocks, builder->in.block_bytes, err));
        PF_TRY(append_zeros(&builder->present, sizeof(uint64_t), err));
    }
    return append_zeros(&builder->others, sizeof(uint64_t), err);
}

static sluice_status add_row(vector_builder *builder, const st_column *column, uint64_t row, uint64_t end,
                             sluice_error *err)
{
    const space *in = &builder->in;
    const uint32_t slot = builder->rows % ST_BLOCK_ROWS;
    const void *vector = NULL;
    size_t items = 0;
    if (builder->floats)
        PF_TRY(append_zeros(&builder->codes, in->code_bytes, err));
    PF_TRY(read_row(builder, column, row, &vector, &items, err));
    if (!vector && items > 0)
        builder->others.data[builder->rows / 8] |= (uint8_t)(1U << slot % 8);
    const double scale = vector ? scale_of(in, product(in, vector, vector)) : 0;
    if (scale == 0)
        return SLUICE_OK;
    if (!builder->centered) {
        PF_TRY(choose_mean(builder, column, row, end, err));
        PF_TRY(read_row(builder, column, row, &vector, &items, err));
    }
    builder->present.data[builder->rows / 8] |= (uint8_t)(1U << slot % 8);
    encode(in, vector, (float)scale, slot, builder->blocks.data + builder->blocks.length - in->block_bytes,
           builder->codes.data + builder->codes.length - in->code_bytes);
    return SLUICE_OK;
}

static sluice_status add_rows(void *state, const st_column *column, uint64_t *row, uint64_t end, size_t memory,
                              sluice_error *err)
{
    vector_builder *builder = state;
    for (bool ends = false; *row < end; ++*row, builder->rows++) {
        if (builder->rows % ST_BLOCK_ROWS == 0)
            PF_TRY(begin_block(builder, column, *row, memory, &ends, err));
        if (ends)
            break;
        PF_TRY(add_row(builder, column, *row, end, err));
    }
    return SLUICE_OK;
}

static sluice_status finish_part(void *state, pf_buffer *part, sluice_error *err)
{
    vector_builder *builder = state;
    const size_t mean_bytes = builder->in.rotation.padded * sizeof(float);
    PF_TRY(pf_buffer_append(&builder->others, &builder->in.rotation.dimensions, sizeof(uint32_t), err));
    PF_TRY(pf_buffer_reserve(part,
                             mean_bytes + builder->blocks.length + builder->present.length + builder->codes.length +
                                 builder->others.length,
                             err));
    if (builder->floats) {
        PF_TRY(pf_buffer_append(part, builder->in.mean, mean_bytes, err));
        PF_TRY(pf_buffer_append(part, builder->blocks.data, builder->blocks.length, err));
        PF_TRY(pf_buffer_append(part, builder->present.data, builder->present.length, err));
        PF_TRY(pf_buffer_append(part, builder->codes.data, builder->codes.length, err));
        memset(builder->in.mean, 0, mean_bytes);
    }
    if (builder->of_lists)
        PF_TRY(pf_buffer_append(part, builder->others.data, builder->others.length, err));
    builder->blocks.length = builder->present.length = builder->codes.length = builder->others.length = builder->rows =
        0;
    builder->centered = false;
    return SLUICE_OK;
}

static void end_builder(void *state)
{
    vector_builder *builder = state;
    space_free(&builder->in);
    pf_buffer_free(&builder->blocks);
    pf_buffer_free(&builder->present);
    pf_buffer_free(&builder->codes);
    pf_buffer_free(&builder->others);
    free(builder->floats);
    free(builder);
}

static sluice_status begin_builder(const st_type_def *type, const st_index_def *def, void **ret_builder,
                                   sluice_error *err)
{
    const uint32_t fixed = st_vector_length(type->properties[def->properties[0]].type);
    vector_builder *builder = NULL;
    PF_TRY(PF_NEW(builder, 1, err));
    *builder =
        (vector_builder){.option = def->option, .dimensions = fixed ? fixed : def->dimensions, .of_lists = fixed == 0};
    if (st_vector_extras(type, def) >= 0)
        builder->member = type->properties[def->properties[0]].name;
    *ret_builder = builder;
    return SLUICE_OK;
}

static uint64_t fingerprint(const st_index_def *def)
{
    return def->dimensions;
}

const st_index_methods st_vector_methods = {.layout = 1,
                                            .reproducible = true,
                                            .fingerprint = fingerprint,
                                            .begin = begin_builder,
                                            .add = add_rows,
                                            .finish = finish_part,
                                            .end = end_builder};

/* ---- queries ---- */

struct st_vector_query {
    space in;
    float *vector;
    double scale;
    /* For the part being probed: */
    bool moderate; /* false: there are no estimates, and every row is a candidate */
    double base, norm, weight, slack, length;
    st_screen screen;
    uint8_t *tables;
    int16_t *weights; /* v in units of `step` */
    double step, weight_sum;
};

static sluice_status take_vector(st_vector_query *query, st_datum vector, sluice_error *err)
{
    const uint32_t dimensions = query->in.rotation.dimensions;
    PF_TRY(PF_NEW(query->vector, dimensions, err));
    memcpy(query->vector, vector.bytes, vector.length);
    for (uint32_t i = 0; i < dimensions; i++)
        if (!isfinite(query->vector[i]))
            return pf_fail(err, SLUICE_USAGE, "item %u of the query vector is %s: all items must be finite", i + 1,
                           isnan(query->vector[i]) ? "NaN" : "infinite as a float32");
    query->scale = scale_of(&query->in, product(&query->in, query->vector, query->vector));
    if (query->scale == 0)
        return pf_fail(err, SLUICE_USAGE, "the query vector is all zeros, which has no cosine with any row");
    PF_TRY(PF_NEW(query->tables, 4 * (size_t)query->in.rotation.padded, err));
    return PF_NEW(query->weights, query->in.rotation.padded, err);
}

sluice_status st_vector_query_open(const char *option, st_datum vector, st_vector_query **ret_query, sluice_error *err)
{
    st_vector_query *query = NULL;
    PF_TRY(PF_NEW(query, 1, err));
    sluice_status status = space_init(&query->in, (uint32_t)(vector.length / sizeof(float)), option, err);
    if (status == SLUICE_OK)
        status = take_vector(query, vector, err);
    if (status == SLUICE_OK)
        *ret_query = query;
    else
        st_vector_query_close(query);
    return status;
}

void st_vector_query_close(st_vector_query *query)
{
    if (!query)
        return;
    space_free(&query->in);
    free(query->vector);
    free(query->tables);
    free(query->weights);
    free(query);
}

double st_vector_distance_to(const st_vector_query *query, const void *vector)
{
    const space *in = &query->in;
    double sum = in->kernels->product(vector, query->vector, in->rotation.dimensions, in->metric == L2);
    if (in->metric == COSINE) {
        const double scale = scale_of(in, product(in, vector, vector));
        sum = scale > 0 ? 2 - 2 * fmax(fmin(sum * scale * query->scale, 1), -1) : NAN;
    }
    return !isfinite(sum) ? NAN : in->metric == DOT ? -sum : sum;
}

sluice_status st_vector_distance(const st_vector_query *query, const st_column *column, uint64_t row,
                                 double *ret_distance, sluice_error *err)
{
    const void *vector = NULL;
    PF_TRY(read_vector(&query->in, column, row, &vector, err));
    *ret_distance = vector ? st_vector_distance_to(query, vector) : NAN;
    return SLUICE_OK;
}

double st_vector_score(const st_vector_query *query, double distance)
{
    return query->in.metric == COSINE ? 1 - distance / 2 : 0 - (query->in.metric == L2 ? sqrt(distance) : distance);
}

/* ---- probing ---- */

/* To the nearest integer, for values within +-2048. */
static int nearest(float value)
{
    return (int)(value + 2048.5F) - 2048;
}

/* For four dimensions and each of their 16 combinations of signs: the sum of |v_i| where the signs agree. Returns the
 * sum of all |v_i|. */
static int fill_table(const float *values, float scale, uint8_t *table)
{
    int items[4], negative = 0, all = 0;
    for (int i = 0; i < 4; i++) {
        items[i] = nearest(values[i] * scale);
        all += abs(items[i]);
        negative += (abs(items[i]) - items[i]) / 2;
    }
    /* Byte n of each constant is a bit of n. No byte of the sum carries, since each is between 0 and `all`. */
    const uint64_t ones = UINT64_C(0x0101010101010101);
    const uint64_t low = ones * (uint64_t)negative + UINT64_C(0x0100010001000100) * (uint64_t)items[0] +
                         UINT64_C(0x0101000001010000) * (uint64_t)items[1] +
                         UINT64_C(0x0101010100000000) * (uint64_t)items[2];
    pf_put_u64(table, low);
    pf_put_u64(table + 8, low + ones * (uint64_t)items[3]);
    return all;
}

static void prepare(st_vector_query *query, const uint8_t *mean)
{
    const space *in = &query->in;
    const uint32_t padded = in->rotation.padded;
    const bool dot = in->metric == DOT;
    const st_vector_norms norms = in->kernels->rotate(&in->rotation, query->vector, (float)query->scale,
                                                      dot ? (const void *)in->mean : mean, in->rotated);
    query->moderate = is_moderate(norms.squares);
    if (!query->moderate)
        return;
    query->base = dot ? -product(in, mean, query->vector) : norms.squares;
    query->norm = dot ? 0 : 1;
    query->weight = dot ? 1 : 2;
    query->slack = ROUNDING * (fabs(query->base) + (in->metric == COSINE ? 0.1 : 0));
    query->length = sqrt((double)norms.squares);

    const uint32_t levels = UINT16_MAX / padded < 31 ? UINT16_MAX / padded : 31; /* so that entries and sums fit */
    const float coarse = (float)levels / norms.largest, fine = ST_WEIGHT_MAX / norms.largest;
    int all = 0, sum = 0;
    for (size_t i = 0; i < padded; i += 4)
        all += fill_table(in->rotated + i, coarse, query->tables + 4 * i);
    for (uint32_t i = 0; i < padded; i++)
        sum += query->weights[i] = (int16_t)nearest(in->rotated[i] * fine);
    query->step = 1.0 / fine;
    query->weight_sum = sum;
    /* <signs, v> = (2 * sum - all) / coarse. Rounding v adds about a quarter of a squared level per dimension. */
    const double doubt = SIGN_ERRORS * sqrt(norms.squares + padded / (4.0 * coarse * coarse));
    query->screen = (st_screen){.norm = (float)(query->norm * (1 - ROUNDING)),
                                .slope = (float)(query->weight * 2 / coarse),
                                .offset = (float)(query->weight * -all / coarse),
                                .doubt = (float)(query->weight * doubt)};
}

static sluice_status refine(const st_vector_query *query, const uint8_t *codes, uint64_t position, st_vector_sink *sink,
                            sluice_error *err)
{
    const double squares = get_float(codes, 0), step = get_float(codes, 1);
    if (!query->moderate || !(step > 0))
        return sink->offer(sink, position, -INFINITY, INFINITY, err);
    const int64_t sum = query->in.kernels->weigh(codes + CODES_HEADER, query->weights, query->in.rotation.padded);
    const double estimate = query->base + query->norm * squares -
                            query->weight * step * query->step * ((double)sum - 127.5 * query->weight_sum);
    /* Rounding to a step has a standard error of step / sqrt(12), on either side of the product. */
    const double error = sqrt((step * step * query->length * query->length + query->step * query->step * squares) / 12);
    const double doubt = query->weight * CODE_ERRORS * error + query->slack + ROUNDING * query->norm * squares;
    return estimate - doubt <= sink->limit ? sink->offer(sink, position, estimate - doubt, estimate + doubt, err)
                                           : SLUICE_OK;
}

static uint64_t screen_block(st_vector_query *query, const uint8_t *block, double limit)
{
    const space *in = &query->in;
    const double room = limit - query->base + query->slack;
    uint16_t sums[ST_BLOCK_ROWS];
    query->screen.limit = room < -1e37 ? -1e37F : room < 1e37 ? (float)room : 1e37F;
    in->kernels->sum_signs(block, query->tables, in->rotation.padded, sums);
    return in->kernels->screen(sums, block + (size_t)in->rotation.padded / 8 * ST_BLOCK_ROWS, &query->screen);
}

typedef struct probed_part {
    const st_index_part *part;
    const uint64_t *allowed;
    const uint8_t *present;
    uint64_t blocks, blocks_at, codes_at;
} probed_part;

/* The rows of a block whose codes must be read. */
static inline sluice_status screen_rows(st_vector_query *query, const probed_part *of, uint64_t block, double limit,
                                        uint64_t *ret_rows, sluice_error *err)
{
    const uint8_t *bytes = NULL;
    *ret_rows = pf_get_u64(of->present + block * sizeof *ret_rows);
    if (of->allowed)
        *ret_rows &= of->allowed[of->part->first / ST_BLOCK_ROWS + block];
    const uint64_t rest = *ret_rows & (*ret_rows - 1);
    if (query->moderate && (rest & (rest - 1))) { /* the codes of two rows are less to read than the signs */
        PF_TRY(
            st_index_read(of->part, of->blocks_at + block * query->in.block_bytes, query->in.block_bytes, &bytes, err));
        *ret_rows &= screen_block(query, bytes, limit);
    }
    return SLUICE_OK;
}

/* The limit only falls, so this announces all codes that the rest of the part can need. */
static sluice_status want_codes(st_vector_query *query, const probed_part *of, uint64_t block, double limit,
                                sluice_error *err)
{
    for (uint64_t rows = 0; block < of->blocks; block++) {
        PF_TRY(screen_rows(query, of, block, limit, &rows, err));
        for (; rows; rows &= rows - 1) {
            const uint64_t row = block * ST_BLOCK_ROWS + (uint64_t)__builtin_ctzll(rows);
            (void)st_index_want(of->part, of->codes_at + row * query->in.code_bytes, query->in.code_bytes);
        }
    }
    return SLUICE_OK;
}

/* `length`: the bytes of the part up to the end of its codes. */
static sluice_status probe_codes(st_vector_query *query, const st_index_part *part, uint64_t length,
                                 const uint64_t *allowed, st_vector_sink *sink, sluice_error *err)
{
    const space *in = &query->in;
    probed_part of = {part, allowed, .blocks = ((uint64_t)part->rows + ST_BLOCK_ROWS - 1) / ST_BLOCK_ROWS,
                      .blocks_at = in->rotation.padded * sizeof(float)};
    const uint64_t present_at = of.blocks_at + of.blocks * in->block_bytes;
    const uint8_t *bytes = NULL;
    of.codes_at = present_at + of.blocks * sizeof(uint64_t);
    if (length != of.codes_at + part->rows * in->code_bytes)
        return st_index_fail(part, err);
    (void)st_index_want(part, 0, of.codes_at);
    PF_TRY(st_index_read(part, present_at, of.blocks * sizeof(uint64_t), &of.present, err));
    PF_TRY(st_index_read(part, 0, of.blocks_at, &bytes, err));
    prepare(query, bytes);
    for (uint64_t block = 0, rows = 0; block < of.blocks; block++) {
        PF_TRY(screen_rows(query, &of, block, sink->limit, &rows, err));
        for (; rows; rows &= rows - 1) { /* a row beyond the last one fails to be read */
            const uint64_t row = block * ST_BLOCK_ROWS + (uint64_t)__builtin_ctzll(rows);
            if (st_index_want(part, of.codes_at + row * in->code_bytes, in->code_bytes))
                PF_TRY(want_codes(query, &of, block, sink->limit, err));
            PF_TRY(st_index_read(part, of.codes_at + row * in->code_bytes, in->code_bytes, &bytes, err));
            PF_TRY(refine(query, bytes, part->first + row, sink, err));
        }
    }
    return SLUICE_OK;
}

sluice_status st_vector_probe(st_vector_query *query, const st_index_part *part, bool of_lists, const uint64_t *allowed,
                              st_vector_sink *sink, sluice_error *err)
{
    const uint64_t count = ((uint64_t)part->rows + ST_BLOCK_ROWS - 1) / ST_BLOCK_ROWS;
    const uint64_t tail = count * sizeof(uint64_t) + sizeof(uint32_t);
    const uint8_t *others = NULL;
    if (part->first % ST_BLOCK_ROWS != 0 || part->length < tail)
        return st_index_fail(part, err);
    if (!of_lists)
        return probe_codes(query, part, part->length, allowed, sink, err);
    PF_TRY(st_index_read(part, part->length - tail, tail, &others, err));
    const uint32_t dimensions = pf_get_u32(others + tail - sizeof dimensions);
    const bool fits = dimensions == query->in.rotation.dimensions;
    for (uint64_t block = 0; block < count; block++) {
        uint64_t rows = fits || dimensions == 0 ? pf_get_u64(others + block * sizeof rows) : UINT64_MAX;
        for (rows &= allowed ? allowed[part->first / ST_BLOCK_ROWS + block] : UINT64_MAX; rows; rows &= rows - 1) {
            const uint64_t row = block * ST_BLOCK_ROWS + (uint64_t)__builtin_ctzll(rows);
            if (row < part->rows)
                PF_TRY(sink->offer(sink, part->first + row, -INFINITY, INFINITY, err));
        }
    }
    return fits ? probe_codes(query, part, part->length - tail, allowed, sink, err) : SLUICE_OK;
}
