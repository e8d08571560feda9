#!/bin/bash
# Runs PostgreSQL and MariaDB for the duration of a benchmark, each with one account and an empty
# table.
#
#	databases.bash READY STOP
#
# READY and STOP are FIFOs. The script writes the directory of the sockets to READY, and exits when
# it reads a line from STOP.
# shellcheck disable=SC2154 # set by start_databases
set -eu

bats_require_minimum_version()
{
	: # this script does not run under bats
}
# shellcheck source=/dev/null
. tests/lib/common.bash
# shellcheck source=/dev/null
. tests/lib/databases.bash

start_databases
trap stop_databases EXIT
trap 'exit 130' INT TERM
pg 'create table account(id int primary key, balance int); insert into account values (1, 0);
	create table moved(gid text)'
my 'create database books; create table books.account(id int primary key, balance int);
	insert into books.account values (1, 0); create table books.moved(gid varchar(80))'
echo database=books >>"$db_dir/my.cnf"
echo "$db_dir" >"$1"
read -r _ <"$2"
