/*
 * What the text of one cell suggests about its row, for the searches for rows that are no data (odd_rows.h, row_watch.h).
 */
#ifndef WORKER_INGEST_CELL_SIGNS_H
#define WORKER_INGEST_CELL_SIGNS_H

#include "worker/ingest/format.h"

#define WK_TOTAL_WORDS                                                                                                 \
    "total totals totale totaal totalt subtotal sum suma summa summe somme gesamt insgesamt celkem razem toplam "      \
    "Összesen yhteensä Итого Всего 合計 合计 总计 합계 average mean"
#define WK_UNITS "% $ € £ eur usd m mm cm km ft g mg kg t lb l ml s ms min h days years w kw mw kwh v °c °f km/h m/s"

/* What a value looks like, however it is spelled: 1,881 and 45% are numbers, and 3/1/22 is a date. */
typedef enum wk_form { WK_NO_VALUE, WK_FORM_TEXT, WK_FORM_NUMBER, WK_FORM_DATE, WK_FORM_TRUTH, WK_FORMS } wk_form;
wk_form wk_form_of(const wk_spelling *spelling, const wk_cell *cell);

enum { WK_POINT_IS_DECIMAL, WK_COMMA_IS_DECIMAL, WK_NOTATIONS };             /* the file's own is not known yet */
void wk_read_amounts(const wk_cell *cell, double ret_amounts[WK_NOTATIONS]); /* 0 in a notation that cannot read it */
unsigned wk_count_significant_digits(const wk_cell *cell); /* from the first that is not 0 to the last */

bool wk_begins_with(const wk_cell *cell, const char *words); /* one of them, as a whole word */
bool wk_ends_with(const wk_cell *cell, const char *words);
bool wk_is_marked(const wk_cell *cell);        /* it begins with *, #, ( or < */
bool wk_is_rule(const wk_cell *cell);          /* as database shells and Markdown draw it, or an ellipsis */
bool wk_marks_end(const wk_cell *cell);        /* END, <EOF> or END OF REPORT */
bool wk_is_labelled_note(const wk_cell *cell); /* Source: ONS */
bool wk_is_remark(const wk_cell *cell);        /* *provisional, (in EUR) or Generated on Monday */
bool wk_may_be_key(const wk_cell *cell);       /* A17 */
bool wk_have_same_text(const wk_cell *a, const wk_cell *b);

#endif
