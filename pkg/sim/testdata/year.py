#!/usr/bin/env python3
"""Prints year.txt: the times of some schedules in 2028, in four zones.

It shares nothing with package cron. It walks through every minute of the year, reads the
clock on the wall with Python's zoneinfo, and applies the rules as the manual states them.
"""
import calendar
import itertools
from datetime import date, datetime, timedelta, timezone
from zoneinfo import ZoneInfo

MINUTE = timedelta(minutes=1)
START, END = (datetime(year, 1, 1, tzinfo=timezone.utc) for year in (2028, 2029))
ZONES = ["America/New_York", "Europe/Berlin", "Australia/Lord_Howe", "America/Santiago"]


def days(t):
    return [date(t.year, t.month, d) for d in range(1, calendar.monthrange(t.year, t.month)[1] + 1)]


def at(t, hour, minute):
    return (t.hour, t.minute) == (hour, minute)


def working_day_near(t, day):
    return min((d for d in days(t) if d.weekday() < 5), key=lambda d: abs(d.day - day))


def fridays(t):
    return [d for d in days(t) if d.weekday() == 4]


SCHEDULES = {
    "0 0 * * *": lambda t: at(t, 0, 0),
    "45 1,23 * * *": lambda t: at(t, 1, 45) or at(t, 23, 45),
    "15,45 2 * * *": lambda t: at(t, 2, 15) or at(t, 2, 45),
    "15 * * MAR,APR,SEP-NOV SAT-SUN": lambda t: t.minute == 15 and t.month in (3, 4, 9, 10, 11) and t.weekday() >= 5,
    "0 12 L * *": lambda t: at(t, 12, 0) and t.date() == days(t)[-1],
    "0 9 1W,15W,LW * *": lambda t: at(t, 9, 0) and t.date() in [working_day_near(t, d) for d in (1, 15, days(t)[-1].day)],
    "30 6 * * 5#3,5L": lambda t: at(t, 6, 30) and t.date() in (fridays(t)[2], fridays(t)[-1]),
    "0 4 8-14 * 7": lambda t: at(t, 4, 0) and 8 <= t.day <= 14 and t.weekday() == 6,
    "0 0 29 2 * 2028": lambda t: at(t, 0, 0) and (t.year, t.month, t.day) == (2028, 2, 29),
}


def times(walls, expression):
    matches, hourly = SCHEDULES[expression], expression.split()[1] == "*"
    newest = walls[0]  # the latest time that the wall has shown
    for minute, wall in enumerate(walls[1:], 1):
        reached = [newest + MINUTE * (n + 1) for n in range((wall - newest) // MINUTE)]
        newest = max(newest, wall)
        if any(map(matches, [wall] if hourly else reached)):
            yield minute


print("# Made by year.py. Zone | expression | minutes from 2028-01-01T00:00Z to the first time, and from")
print("# each time to the next. 1440x3 stands for 1440 1440 1440.")
for zone in ZONES:
    tz = ZoneInfo(zone)
    walls = [(START + MINUTE * n).astimezone(tz).replace(tzinfo=None) for n in range((END - START) // MINUTE)]
    for expression in SCHEDULES:
        steps = [b - a for a, b in itertools.pairwise([0, *times(walls, expression)])]
        runs = [(step, len(list(same))) for step, same in itertools.groupby(steps)]
        print(zone, "|", expression, "|", *(f"{step}x{n}" if n > 1 else step for step, n in runs))
