package tidb

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"strconv"

	"github.com/go-sql-driver/mysql"
)

// Null stands for NULL in a Row.
const Null = "\x00NULL"

// Row is a result row in the text protocol's form.
type Row []string

// Session is one connection as root.  Not thread-safe.
type Session struct {
	ID   uint64 // CONNECTION_ID(), which coprocessor requests carry too.
	ctx  context.Context
	db   *sql.DB
	conn *sql.Conn
}

// Connect opens a session.  Its statements fail once ctx has ended.
func Connect(ctx context.Context, addr string) (*Session, error) {
	db, err := sql.Open("mysql", "root@tcp("+addr+")/?collation=utf8mb4_bin")
	if err != nil {
		return nil, err
	}
	s := &Session{ctx: ctx, db: db}
	if s.conn, err = db.Conn(ctx); err != nil {
		db.Close()
		return nil, err
	}
	rows, err := s.Query("select connection_id()")
	if err == nil {
		s.ID, err = strconv.ParseUint(rows[0][0], 10, 64)
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	return s, nil
}

// Close ends the session.
func (s *Session) Close() {
	s.conn.Close()
	s.db.Close()
}

// Exec runs statements up to the first that fails.
func (s *Session) Exec(statements ...string) error {
	for _, statement := range statements {
		if _, err := s.Query(statement); err != nil {
			return fmt.Errorf("%.300s: %w", statement, err)
		}
	}
	return nil
}

// Query runs one statement and returns its rows.
func (s *Session) Query(statement string) ([]Row, error) {
	rows, err := s.conn.QueryContext(s.ctx, statement)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	names, err := rows.Columns()
	if err != nil {
		return nil, err
	}
	cells, pointers := make([]sql.NullString, len(names)), make([]any, len(names))
	for i := range cells {
		pointers[i] = &cells[i]
	}
	var result []Row
	for rows.Next() {
		if err := rows.Scan(pointers...); err != nil {
			return nil, err
		}
		row := make(Row, len(cells))
		for i, cell := range cells {
			if row[i] = cell.String; !cell.Valid {
				row[i] = Null
			}
		}
		result = append(result, row)
	}
	return result, rows.Err()
}

// SQLError returns the error that the server sent, or nil if err is of another kind.
func SQLError(err error) *mysql.MySQLError {
	var sent *mysql.MySQLError
	errors.As(err, &sent)
	return sent
}
