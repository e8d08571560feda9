/*
 * Prints a row that an SQL statement has returned; see RESULT ROWS in tpc-coord-serve(1).
 */
#ifndef TPC_COORD_PARTICIPANT_RESULT_ROW_H
#define TPC_COORD_PARTICIPANT_RESULT_ROW_H

#include "os/out.h"
#include "bin/tpc-coord/participant/report.h"

/* Write a PARTICIPANT_ROW report as one line of TSV, in which NULL is \N, or as a JSON object. */
void result_row_write(const struct participant_report *row, bool is_json, struct out *out);

#endif
