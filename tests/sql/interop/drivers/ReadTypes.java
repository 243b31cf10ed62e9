import java.sql.Array;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.util.Arrays;

/** Prints what pgjdbc reads from the view `typed` at a URL, in the text format and in the binary one. */
public class ReadTypes {
    public static void main(String[] arguments) throws SQLException {
        for (String threshold : new String[] {"0", "-1"}) {
            try (Connection connection = DriverManager.getConnection(arguments[0] + "&prepareThreshold=" + threshold)) {
                connection.setAutoCommit(false);
                connection.setReadOnly(true);
                readRows(connection);
                connection.commit();
                print(connection.getMetaData().getTables(null, "public", "%", null), "TABLE_NAME", "TABLE_TYPE");
                print(connection.getMetaData().getColumns(null, null, "typed", "%"), "COLUMN_NAME", "DATA_TYPE", "TYPE_NAME", "COLUMN_SIZE", "ORDINAL_POSITION");
                print(connection.getMetaData().getSchemas(), "TABLE_SCHEM");
                print(connection.getMetaData().getPrimaryKeys(null, null, "written"), "COLUMN_NAME", "KEY_SEQ", "PK_NAME");
                print(connection.getMetaData().getIndexInfo(null, null, "written", true, true), "INDEX_NAME", "COLUMN_NAME", "NON_UNIQUE", "ASC_OR_DESC");
                print(connection.getMetaData().getImportedKeys(null, null, "written"), "FK_NAME");
                print(connection.getMetaData().getFunctions(null, "public", "%"), "FUNCTION_NAME");
                print(connection.getMetaData().getBestRowIdentifier(null, null, "written", 0, true), "COLUMN_NAME");
                show(connection.isValid(60), connection.getSchema(), connection.getTransactionIsolation());
            }
        }
    }

    /** Each scalar also goes back as a parameter, while the first result is still open. */
    static void readRows(Connection connection) throws SQLException {
        PreparedStatement all = connection.prepareStatement("SELECT * FROM typed ORDER BY id");
        all.setFetchSize(2);
        ResultSet rows = all.executeQuery();
        ResultSetMetaData columns = rows.getMetaData();
        while (rows.next()) {
            for (int i = 1; i <= columns.getColumnCount(); i++) {
                Object value = rows.getObject(i);
                show(columns.getColumnName(i), columns.getColumnTypeName(i), columns.getScale(i), value instanceof Array array ? array.getArray() : value);
                if (i > 11) continue;
                try (PreparedStatement lookup = connection.prepareStatement("SELECT id FROM typed WHERE " + columns.getColumnName(i) + " = ? ORDER BY id")) {
                    lookup.setObject(1, value);
                    print(lookup.executeQuery(), "id");
                }
            }
        }
    }

    static void print(ResultSet rows, String... columns) throws SQLException {
        while (rows.next()) {
            for (String column : columns) show(column, rows.getString(column));
        }
    }

    static void show(Object... values) {
        System.out.println(Arrays.deepToString(values));
    }
}
