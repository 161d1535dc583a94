/*
 * What the writer and the reader of fragments agree on beside Arrow itself (docs/internals/format.md has it in full).
 *
 * Schema metadata: sluice.format, sluice.table. Footer metadata: sluice.rows, the rows of each batch, decimal, each
 * followed by a comma; and, each a row of 32 hexadecimal digits per item, in file order, sluice.messages (XXH3-128 of
 * the schema's and of every batch's message, prefix and padding included) and sluice.checksums (of every buffer as it
 * is stored, empty ones too); where it is known sluice.schema, the accepted schema of its type: for salvage alone.
 * sluice.compression is "off", "declined", or "on," and the decimal size without compression; it may be missing.
 * sluice.blocks has the XXH3-64 of each block (blocks.h) up to the end of the last batch; it may be missing too.
 * Messages and batches follow each other without gaps.
 *
 * A *packed* file has another magic, since Arrow's readers would misread it, and sluice.packed, its decimal size as a plain file.
 * Its batches are small, so they are stored in *groups*, each column by column: a scan then reads one range of a group for a column.
 * They have no messages. Instead of those and of sluice.checksums, sluice.layout has the nulls, lengths and checksums of each batch.
 * A column of a batch is packed (store/pack/pack.h) if its second buffer is empty. The first then has all of it.
 * sluice.codings names the key directories of its endpoints (key_directory.h).
 */
#ifndef STORE_FRAGMENT_FRAGMENT_FORMAT_H
#define STORE_FRAGMENT_FRAGMENT_FORMAT_H

#define ST_FRAGMENT_FOLDER    "fragments"
#define ST_FRAGMENT_ATTACHED  "attached" /* no folder: how one in a record is called in messages */
#define ST_FRAGMENT_FORMAT    "fragment/1"
#define ST_FRAGMENT_ROW_ID    "_row_id"
#define ST_FRAGMENT_COMMIT    "_commit"
#define ST_FRAGMENT_KEY_FORM  "sluice.format"
#define ST_FRAGMENT_KEY_TABLE "sluice.table"
#define ST_FRAGMENT_KEY_ROWS  "sluice.rows"
#define ST_FRAGMENT_KEY_SUMS  "sluice.checksums"
#define ST_FRAGMENT_KEY_HEADS "sluice.messages"
#define ST_FRAGMENT_KEY_TYPE  "sluice.schema"
#define ST_FRAGMENT_HEX       32u /* digits per checksum */

#define ST_FRAGMENT_KEY_BLOCKS "sluice.blocks"
#define ST_FRAGMENT_BLOCK_HEX  16u

#define ST_FRAGMENT_PACKED_MAGIC "SLUICE"
#define ST_FRAGMENT_KEY_PACKED   "sluice.packed"
#define ST_FRAGMENT_KEY_CODINGS  "sluice.codings"
#define ST_FRAGMENT_KEY_LAYOUT   "sluice.layout"
#define ST_LAYOUT_BEGINS_GROUP   1u /* the flags of a batch */
#define ST_LAYOUT_ZSTD           2u
#define ST_LAYOUT_DIGEST         16u

#define ST_FRAGMENT_KEY_COMPRESSION "sluice.compression"
#define ST_FRAGMENT_ON              "on,"
#define ST_FRAGMENT_OFF             "off"
#define ST_FRAGMENT_DECLINED        "declined"

#endif
