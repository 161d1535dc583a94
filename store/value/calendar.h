/*
 * The proleptic Gregorian calendar. Days are numbered from 1970-01-01, and the year before 1 is 0.
 *
 * The arithmetic counts years from March, so that the leap day comes last, and in eras of 400 years. It does not overflow
 * for years of up to 15 digits.
 */
#ifndef STORE_VALUE_CALENDAR_H
#define STORE_VALUE_CALENDAR_H

#include <stdint.h>

#define ST_ERA_MONTHS 4800
#define ST_ERA_DAYS   146097
#define ST_EPOCH_DAYS 719468 /* from 0000-03-01 to 1970-01-01 */

typedef struct st_date {
    int64_t year, month, day; /* months and days count from 1 */
} st_date;

/* The number of a day. A month or day outside its range carries over: day 0 is the last of the previous month. */
static inline int64_t st_day_of(int64_t year, int64_t month, int64_t day)
{
    const int64_t months = year * 12 + month - 3;
    const int64_t era = months / ST_ERA_MONTHS - (months % ST_ERA_MONTHS < 0);
    const uint32_t month_of_era = (uint32_t)(months - era * ST_ERA_MONTHS);
    const uint32_t years = month_of_era / 12, from_march = month_of_era % 12;
    const uint32_t first_of_month = years * 365 + years / 4 - years / 100 + (153 * from_march + 2) / 5;
    return era * ST_ERA_DAYS + first_of_month + day - 1 - ST_EPOCH_DAYS;
}

static inline st_date st_date_of(int64_t day)
{
    const int64_t days = day + ST_EPOCH_DAYS;
    const int64_t era = days / ST_ERA_DAYS - (days % ST_ERA_DAYS < 0);
    const uint32_t day_of_era = (uint32_t)(days - era * ST_ERA_DAYS);
    const uint32_t years = (day_of_era - day_of_era / 1460 + day_of_era / 36524 - day_of_era / 146096) / 365;
    const uint32_t day_of_year = day_of_era - (365 * years + years / 4 - years / 100);
    const uint32_t from_march = (5 * day_of_year + 2) / 153;
    return (st_date){.year = era * 400 + years + (from_march >= 10),
                     .month = (from_march + 2) % 12 + 1,
                     .day = day_of_year - (153 * from_march + 2) / 5 + 1};
}

/* `month` is from 1 to 12. */
static inline unsigned st_days_in_month(int64_t year, unsigned month)
{
    static const uint8_t days[12] = {31, 28, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    const bool is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
    return days[month - 1] + (month == 2 && is_leap);
}

#endif
